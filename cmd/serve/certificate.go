package serve

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cluster/secretfile"
	"github.com/parlor-sse/parlor/cluster/textfile"
)

// webCertificate is the certificate for HTTPS. Its files may be replaced while the node runs.
type webCertificate struct {
	// Static after openCertificate.
	certFile, keyFile string

	current atomic.Pointer[tls.Certificate]
}

func openCertificate(certFile, keyFile string) (*webCertificate, error) {
	c := &webCertificate{certFile: certFile, keyFile: keyFile}
	return c, c.refresh()
}

// refresh reads the files again. After an error the old certificate stays.
func (c *webCertificate) refresh() error {
	cert, err := readCertificate(c.certFile, c.keyFile)
	if err != nil {
		return err
	}
	if ended := cert.Leaf.NotAfter; time.Now().After(ended) {
		return fmt.Errorf("the certificate in %s expired on %s", c.certFile, ended.Format(time.DateOnly))
	}
	c.current.Store(cert)
	return nil
}

// config returns a configuration in which each handshake uses the newest certificate.
func (c *webCertificate) config() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil },
	}
}

// renewal returns how long before its end the certificate should have been renewed. Tools renew it
// when a third of its time is left.
func (c *webCertificate) renewal() time.Duration {
	leaf := c.current.Load().Leaf
	return leaf.NotAfter.Sub(leaf.NotBefore) / 6
}

// readCertificate reads a certificate, the certificates of its authorities in any order, and its
// key.
func readCertificate(certFile, keyFile string) (*tls.Certificate, error) {
	key, err := readPrivateKey(keyFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", keyFile, err)
	}
	chain, err := readChain(certFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", certFile, err)
	}
	cert := &tls.Certificate{PrivateKey: key}
	public := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	at := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return public.Equal(c.PublicKey) })
	if at < 0 {
		return nil, fmt.Errorf("the key in %s does not match a certificate in %s, which is for %s", keyFile, certFile, subject(chain[0]))
	}
	cert.Leaf = chain[at]
	// Clients expect each certificate before that of the authority which signed it.
	for at >= 0 {
		last := chain[at]
		cert.Certificate = append(cert.Certificate, last.Raw)
		chain = slices.Delete(chain, at, at+1)
		at = slices.IndexFunc(chain, func(c *x509.Certificate) bool { return bytes.Equal(last.RawIssuer, c.RawSubject) })
	}
	return cert, nil
}

func subject(c *x509.Certificate) string {
	if len(c.DNSNames) > 0 {
		return strings.Join(c.DNSNames, ", ")
	}
	return c.Subject.String()
}

// readBlocks returns the PEM blocks of a file for which wanted reports true.
func readBlocks(file, what string, wanted func(blockType string) bool) ([]*pem.Block, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if inner := secretfile.FromBase64(content); textfile.HasPEM(inner) { // as Kubernetes prints secrets
		content = inner
	}
	text, err := textfile.Decode(textfile.PEM(content))
	if err != nil {
		return nil, fmt.Errorf("it is not PEM, which begins with -----BEGIN (openssl can convert it): %w", err)
	}
	var blocks []*pem.Block
	var others []string
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if wanted(block.Type) {
			blocks = append(blocks, block)
		} else {
			others = append(others, block.Type)
		}
	}
	switch {
	case len(blocks) > 0:
		return blocks, nil
	case len(others) > 0:
		return nil, fmt.Errorf("it has no %s, but %s", what, strings.Join(others, ", "))
	}
	return nil, fmt.Errorf("it has no %s in PEM, which begins with -----BEGIN", what)
}

func readChain(file string) ([]*x509.Certificate, error) {
	blocks, err := readBlocks(file, "certificate", func(blockType string) bool { return blockType == "CERTIFICATE" })
	if err != nil {
		return nil, err
	}
	var chain []*x509.Certificate
	for i, block := range blocks {
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", i+1, err)
		}
		chain = append(chain, c)
	}
	return chain, nil
}

var errEncryptedKey = errors.New("the key is encrypted: write one without a password with openssl pkey -in KEY -out NEW")

func readPrivateKey(file string) (crypto.Signer, error) {
	blocks, err := readBlocks(file, "private key", func(blockType string) bool { return strings.HasSuffix(blockType, "PRIVATE KEY") })
	if err != nil {
		return nil, err
	}
	block := blocks[0]
	if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
		return nil, errEncryptedKey
	}
	var key any
	switch block.Type {
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case "PRIVATE KEY":
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	default:
		return nil, fmt.Errorf("%s is not a key for certificates", block.Type)
	}
	if err != nil {
		return nil, fmt.Errorf("private key: %w", err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a key of type %T can't sign", key)
	}
	return signer, nil
}
