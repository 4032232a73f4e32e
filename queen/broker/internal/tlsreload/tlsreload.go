// Package tlsreload serves a certificate and client CAs from files that may be replaced.
// Call [Open], give [Reloader.Config] to each listener, and run [Reloader.Run].
package tlsreload

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/parse"
)

const (
	reloadEvery = 10 * time.Second
	warnBefore  = 14 * 24 * time.Hour
	warnEvery   = 24 * time.Hour
)

// Files names PEM files. ClientCA is optional.
type Files struct{ Cert, Key, ClientCA string }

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
	source      [3]string
	certificate tls.Certificate
	clientCAs   *x509.CertPool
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
	cert, err := parse.File("--tls-cert", f.Cert)
	if err != nil {
		return nil, err
	}
	key, err := parse.File("--tls-key", f.Key)
	if err != nil {
		return nil, err
	}
	m := &material{source: [3]string{cert, key}, clientCAs: x509.NewCertPool()} // a nil pool would trust the system's CAs
	if m.certificate, err = tls.X509KeyPair([]byte(cert), []byte(key)); err != nil {
		return nil, fmt.Errorf("--tls-cert %s and --tls-key %s must be a certificate and its key in PEM, without a passphrase: %w", f.Cert, f.Key, err)
	}
	if f.ClientCA == "" {
		return m, nil
	}
	if m.source[2], err = parse.File("--tls-client-ca", f.ClientCA); err != nil {
		return nil, err
	}
	m.casByKey = map[string][]*x509.Certificate{}
	for block, rest := pem.Decode([]byte(m.source[2])); block != nil; block, rest = pem.Decode(rest) {
		if ca, err := x509.ParseCertificate(block.Bytes); err == nil {
			key := string(ca.RawSubjectPublicKeyInfo)
			m.casByKey[key] = append(m.casByKey[key], ca)
		}
	}
	if !m.clientCAs.AppendCertsFromPEM([]byte(m.source[2])) {
		return nil, fmt.Errorf("--tls-client-ca: %s holds no PEM certificate", f.ClientCA)
	}
	return m, nil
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
			r.log.Warn("the TLS certificate expires soon or has expired; replace it", "file", r.files.Cert, "expires", r.Expires())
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
	if m.source != r.current.Load().source {
		r.current.Store(m)
		r.log.Info("TLS files reloaded", "expires", r.Expires())
	}
}
