// Package certs generates certificates. It is for Queen's own tests only.
package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"time"
)

// Pair is a certificate and its key.
type Pair struct {
	TLS             tls.Certificate
	CertPEM, KeyPEM []byte
}

// Template describes a certificate for hosts, which are DNS names or IP addresses.
func Template(name string, lifetime time.Duration, hosts ...string) *x509.Certificate {
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(lifetime)}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return c
}

// NewCA creates a certificate authority.
func NewCA(name string, lifetime time.Duration) (Pair, error) {
	c := Template(name, lifetime)
	c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign
	return New(c, nil)
}

// New is Sign with a new ECDSA key.
func New(template *x509.Certificate, issuer *tls.Certificate) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	return Sign(template, key, issuer)
}

// Sign issues a certificate for a key. It is self-signed if issuer is nil.
func Sign(template *x509.Certificate, key crypto.PrivateKey, issuer *tls.Certificate) (Pair, error) {
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, err
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.(crypto.Signer).Public(), issuer.PrivateKey)
	if err != nil {
		return Pair{}, err
	}
	p := Pair{CertPEM: encode("CERTIFICATE", certDER), KeyPEM: encode("PRIVATE KEY", keyDER)}
	p.TLS, err = tls.X509KeyPair(p.CertPEM, p.KeyPEM)
	return p, err
}

// Pool returns a pool that trusts only this certificate.
func (p Pair) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(p.TLS.Leaf)
	return pool
}

// WriteLoopback writes a self-signed RSA certificate for 127.0.0.1, and its key in PKCS #1. It returns
// the configuration of a client that trusts it.
func WriteLoopback(certFile, keyFile string) (*tls.Config, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	p, err := Sign(Template("127.0.0.1", 30*24*time.Hour, "127.0.0.1"), key, nil)
	if err != nil {
		return nil, err
	}
	keyPEM := encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key))
	return &tls.Config{RootCAs: p.Pool()}, errors.Join(os.WriteFile(certFile, p.CertPEM, 0o600), os.WriteFile(keyFile, keyPEM, 0o600))
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
