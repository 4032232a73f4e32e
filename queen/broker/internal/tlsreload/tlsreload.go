// Package tlsreload serves a certificate and client CAs from files that may be replaced.
// Call [Open], give [Reloader.Config] to each listener, and run [Reloader.Run].
package tlsreload

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/parse/tlsfile"
)

const (
	reloadEvery = 10 * time.Second
	warnBefore  = 14 * 24 * time.Hour
	warnEvery   = 24 * time.Hour
)

// Files names the files. The paths of Key and ClientCA may be empty.
type Files struct{ Cert, Key, ClientCA tlsfile.File }

// Reloader holds the last valid content of the files.
type Reloader struct {
	files   Files
	log     *slog.Logger
	current atomic.Pointer[material]

	mu        sync.Mutex
	lastError string    // guarded by mu
	warnedAt  time.Time // used by Run only
}

type material struct {
	certificate tls.Certificate
	clientCAs   *x509.CertPool                 // never nil, which would trust the system's CAs
	casByKey    map[string][]*x509.Certificate // clientCAs by RawSubjectPublicKeyInfo
}

// Open reads the files.
func Open(files Files, log *slog.Logger) (*Reloader, error) {
	m, err := files.read()
	if err != nil {
		return nil, err
	}
	r := &Reloader{files: files, log: log}
	r.current.Store(m)
	return r, nil
}

func (f Files) read() (*material, error) {
	pair, err := tlsfile.KeyPair(f.Cert, f.Key)
	var cas []*x509.Certificate
	if err == nil && f.ClientCA.Path != "" {
		cas, err = tlsfile.Authorities(f.ClientCA)
	}
	if err != nil {
		return nil, err
	}
	m := &material{certificate: pair, clientCAs: x509.NewCertPool(), casByKey: map[string][]*x509.Certificate{}}
	for _, ca := range cas {
		m.clientCAs.AddCert(ca)
		key := string(ca.RawSubjectPublicKeyInfo)
		m.casByKey[key] = append(m.casByKey[key], ca)
	}
	return m, nil
}

func (m *material) equal(other *material) bool {
	return slices.EqualFunc(m.certificate.Certificate, other.certificate.Certificate, bytes.Equal) && m.clientCAs.Equal(other.clientCAs)
}

// Config returns a server configuration whose handshakes use the current files.
func (r *Reloader) Config(clientAuth tls.ClientAuthType, protocols ...string) *tls.Config {
	current := func() *tls.Config {
		m := r.current.Load()
		return &tls.Config{
			MinVersion: tls.VersionTLS12, NextProtos: protocols, Certificates: []tls.Certificate{m.certificate},
			ClientAuth: clientAuth, ClientCAs: m.clientCAs,
			SessionTicketsDisabled: clientAuth != tls.NoClientCert, // a session must not outlive its CA
		}
	}
	config := current()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return current(), nil }
	return config
}

// TrustsCA reports whether the current client CAs have an unexpired certificate with the subject
// and key of c. So renewing a CA's certificate does not withdraw it.
func (r *Reloader) TrustsCA(c *x509.Certificate) bool {
	return slices.ContainsFunc(r.current.Load().casByKey[string(c.RawSubjectPublicKeyInfo)], func(ca *x509.Certificate) bool {
		return bytes.Equal(ca.RawSubject, c.RawSubject) && !time.Now().After(ca.NotAfter)
	})
}

// Expires returns when the current certificate expires.
func (r *Reloader) Expires() time.Time { return r.current.Load().certificate.Leaf.NotAfter }

// Run rereads the files until ctx ends.
func (r *Reloader) Run(ctx context.Context) {
	tick := time.NewTicker(reloadEvery)
	defer tick.Stop()
	for {
		if time.Until(r.Expires()) < warnBefore && time.Since(r.warnedAt) >= warnEvery {
			r.warnedAt = time.Now()
			r.log.Warn("the TLS certificate expires soon or has expired; replace it", "file", r.files.Cert.Path, "expires", r.Expires())
		}
		select {
		case <-tick.C:
			r.Reload()
		case <-ctx.Done():
			return
		}
	}
}

// Reload rereads the files. If they are invalid, it logs that and keeps the previous content.
func (r *Reloader) Reload() {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, err := r.files.read()
	if err != nil {
		if err.Error() != r.lastError {
			r.log.Error("cannot reload the TLS files; keeping the previous ones", "error", err)
		}
		r.lastError = err.Error()
		return
	}
	r.lastError = ""
	if !m.equal(r.current.Load()) {
		r.current.Store(m)
		r.log.Info("TLS files reloaded", "expires", r.Expires())
	}
}
