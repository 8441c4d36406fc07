package serve

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// TestCertificateFiles reads certificates and keys in the forms that tools and editors write.
func TestCertificateFiles(t *testing.T) {
	dir := certDir(t, "a.example", "b.example")
	read := func(name string) string {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	cert, key, authority := read("a.example.pem"), read("a.example-key.pem"), read("ca.pem")
	wide := new(bytes.Buffer)
	wide.WriteString("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(cert)) {
		wide.Write([]byte{byte(unit), byte(unit >> 8)})
	}
	for name, c := range map[string]struct{ cert, key, wrong string }{
		"plain":                       {cert, key, ""},
		"the authority first":         {authority + cert, key, ""},
		"one file for both":           {key + cert + authority, key + cert + authority, ""},
		"byte order mark, CRLF":       {"\xef\xbb\xbf" + strings.ReplaceAll(cert, "\n", "\r\n"), key, ""},
		"UTF-16":                      {wide.String(), key, ""},
		"in a variable":               {`"` + strings.ReplaceAll(cert, "\n", `\n`) + `"`, strings.ReplaceAll(key, "\n", `\n`), ""},
		"as Kubernetes prints it":     {base64.StdEncoding.EncodeToString([]byte(cert)), base64.StdEncoding.EncodeToString([]byte(key)) + "\n", ""},
		"a dash lost":                 {cert[1:], key, ""},
		"the key of another":          {cert, read("b.example-key.pem"), "does not match a certificate in"},
		"files exchanged":             {key, cert, "has no private key, but CERTIFICATE"},
		"a request for a certificate": {strings.ReplaceAll(cert, "CERTIFICATE", "CERTIFICATE REQUEST"), key, "has no certificate, but CERTIFICATE REQUEST"},
		"an encrypted key":            {cert, strings.ReplaceAll(key, "PRIVATE", "ENCRYPTED PRIVATE"), "the key is encrypted"},
		"no PEM":                      {"\x30\x82\x01\x0a\x00", key, "is not PEM"},
		"empty":                       {"", key, "has no certificate in PEM"},
	} {
		t.Run(name, func(t *testing.T) {
			certFile, keyFile := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
			write(t, certFile, c.cert)
			write(t, keyFile, c.key)
			got, err := openCertificate(certFile, keyFile)
			if c.wrong != "" {
				if err == nil || !strings.Contains(err.Error(), c.wrong) {
					t.Errorf("error %v, want one with %q", err, c.wrong)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if leaf := got.current.Load().Leaf; leaf.DNSNames[0] != "a.example" || !bytes.Equal(leaf.Raw, got.current.Load().Certificate[0]) {
				t.Errorf("the first certificate is for %s", leaf.DNSNames)
			}
		})
	}
}

// TestCertificateIsReplaced checks that the server uses a new certificate, but only after both
// files are new.
func TestCertificateIsReplaced(t *testing.T) {
	dir := certDir(t, "old", "new")
	certFile, keyFile := filepath.Join(dir, "old.pem"), filepath.Join(dir, "old-key.pem")
	c, err := openCertificate(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	shown := func() string {
		got, err := c.config().GetCertificate(&tls.ClientHelloInfo{})
		if err != nil {
			t.Fatal(err)
		}
		return got.Leaf.DNSNames[0]
	}
	if err := os.Rename(filepath.Join(dir, "new.pem"), certFile); err != nil {
		t.Fatal(err)
	}
	if err := c.refresh(); err == nil || shown() != "old" {
		t.Errorf("with the old key: %v, shown is %s", err, shown())
	}
	if err := os.Rename(filepath.Join(dir, "new-key.pem"), keyFile); err != nil {
		t.Fatal(err)
	}
	if err := c.refresh(); err != nil || shown() != "new" {
		t.Errorf("with both files: %v, shown is %s", err, shown())
	}
}

func write(t *testing.T, file, content string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
