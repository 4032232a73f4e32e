// Package login holds the TLS settings and credentials of a client: a command, a benchmark or a test.
//
//	l := &login.Config{TLS: tlsConfig, Mechanism: login.ScramSHA256, User: "u", Password: "p"}
//	client, err := kgo.NewClient(l.KafkaOptions(kgo.SeedBrokers(addr))...)
//
// A nil *Config connects without TLS and without credentials.
//
// It is for Queen's own packages, and may change in any release.
package login

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// The SASL mechanisms that use a password.
const (
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	Plain       = "PLAIN"
)

// Config describes how a client connects and logs in.
type Config struct {
	TLS            *tls.Config // nil for plaintext
	User, Password string
	Mechanism      string // used with User; the default is ScramSHA256
	Token          string // a bearer token, instead of User
}

// SASL returns the SASL mechanism, or nil if there are no credentials.
func (c *Config) SASL() sasl.Mechanism {
	switch {
	case c == nil || c.User == "" && c.Token == "":
		return nil
	case c.Token != "":
		return oauth.Auth{Token: c.Token}.AsMechanism()
	case c.Mechanism == Plain:
		return plain.Auth{User: c.User, Pass: c.Password}.AsMechanism()
	case c.Mechanism == ScramSHA512:
		return scram.Auth{User: c.User, Pass: c.Password}.AsSha512Mechanism()
	}
	return scram.Auth{User: c.User, Pass: c.Password}.AsSha256Mechanism()
}

// TLSConfig returns the TLS settings, or nil for plaintext.
func (c *Config) TLSConfig() *tls.Config {
	if c == nil {
		return nil
	}
	return c.TLS
}

// KafkaOptions returns the franz-go options for TLS and SASL, followed by more.
func (c *Config) KafkaOptions(more ...kgo.Opt) []kgo.Opt {
	var opts []kgo.Opt
	if cfg := c.TLSConfig(); cfg != nil {
		opts = append(opts, kgo.DialTLSConfig(cfg))
	}
	if m := c.SASL(); m != nil {
		opts = append(opts, kgo.SASL(m))
	}
	return append(opts, more...)
}

// Dial opens a connection, with TLS if configured. It does not log in.
func (c *Config) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := &net.Dialer{Timeout: 10 * time.Second}
	if cfg := c.TLSConfig(); cfg != nil {
		return (&tls.Dialer{NetDialer: d, Config: cfg}).DialContext(ctx, "tcp", addr)
	}
	return d.DialContext(ctx, "tcp", addr)
}

// Apply sets the scheme and the Authorization header of an HTTP request.
func (c *Config) Apply(req *http.Request) {
	if c == nil {
		return
	}
	if c.TLS != nil {
		req.URL.Scheme = "https"
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	} else if c.User != "" {
		req.SetBasicAuth(c.User, c.Password)
	}
}
