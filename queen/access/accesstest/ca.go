package accesstest

import (
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"testing"
	"time"

	"queenmq/compat/testkit/certs"
)

// Certificate is a key pair, in memory and as PEM files.
type Certificate struct {
	TLS               tls.Certificate
	CertFile, KeyFile string
}

// CA is a certificate authority.
type CA struct {
	Certificate
	Pool *x509.CertPool
}

// NewCA creates a certificate authority.
func NewCA(t testing.TB) *CA {
	t.Helper()
	pair, err := certs.NewCA("test CA", 24*time.Hour)
	must(t, err)
	return &CA{withFiles(t, pair), pair.Pool()}
}

// Issue returns a certificate for a client or a server on loopback, valid for a day. Its
// subject is CN=name,O=test and its URI is spiffe://test/name.
func (ca *CA) Issue(t testing.TB, name string) Certificate {
	t.Helper()
	template := certs.Template(name, 24*time.Hour, "localhost", "127.0.0.1")
	template.Subject.Organization = []string{"test"}
	template.URIs = []*url.URL{{Scheme: "spiffe", Host: "test", Path: "/" + name}}
	pair, err := certs.New(template, &ca.TLS)
	must(t, err)
	return withFiles(t, pair)
}

func withFiles(t testing.TB, p certs.Pair) Certificate {
	t.Helper()
	return Certificate{p.TLS, writeFile(t, "tls.crt", p.CertPEM), writeFile(t, "tls.key", p.KeyPEM)}
}
