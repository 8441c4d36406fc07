package axes

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// Scheme returns "http" or "https".
func (c Connection) Scheme() string {
	if c == Plain {
		return "http"
	}
	return "https"
}

// Transport returns a transport that speaks only the protocol of this kind of connection, so that a
// test never falls back to another one. It trusts the certificate of ServerTLS.
func (c Connection) Transport() *http.Transport {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(c != HTTP2)
	protocols.SetHTTP2(c == HTTP2)
	return &http.Transport{TLSClientConfig: ClientTLS(), Protocols: protocols}
}

// Client takes a new TCP connection to a server, and returns a connection on which a test writes
// requests and reads answers as the text of HTTP/1.1. They travel in the protocol of c.
func (c Connection) Client(tcp net.Conn) net.Conn {
	switch c {
	case TLS:
		return tls.Client(tcp, ClientTLS())
	case HTTP2:
		return overHTTP2(tcp)
	}
	return tcp
}

// ServerTLS returns a configuration with a self-signed certificate for 127.0.0.1 and localhost.
func ServerTLS() *tls.Config { return &tls.Config{Certificates: []tls.Certificate{certificate()}} }

// ClientTLS returns a configuration that trusts the certificate of ServerTLS.
func ClientTLS() *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(certificate().Leaf)
	return &tls.Config{RootCAs: roots, ServerName: "localhost"}
}

// CertificateFiles writes the certificate of ServerTLS and its key, for other processes.
func CertificateFiles(t testing.TB) (certFile, keyFile string) {
	t.Helper()
	dir := t.TempDir()
	write := func(name, kind string, der []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	key := must(x509.MarshalPKCS8PrivateKey(certificate().PrivateKey))
	return write("cert.pem", "CERTIFICATE", certificate().Leaf.Raw), write("key.pem", "PRIVATE KEY", key)
}

var certificate = sync.OnceValue(func() tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "parlor test"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: must(x509.ParseCertificate(der))}
})

// must is for steps that can fail only if this package has a mistake.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
