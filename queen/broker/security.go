package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/access"
	"queenmq/queen/access/token"
	"queenmq/queen/broker/internal/tlsreload"
	"queenmq/queen/parse/tlsfile"
	"queenmq/store"
)

const adminUser = "admin"

// credentials holds the certificate and the token keys that Config names.
type credentials struct {
	tls    *tlsreload.Reloader // nil without --tls-cert
	tokens *token.Verifier     // nil without --jwt-keys
}

// loadCredentials runs before the database starts, so that a bad file is reported at once.
func (b *Broker) loadCredentials(ctx context.Context) (err error) {
	f := &b.cfg
	if f.JWTKeys != "" {
		b.credentials.tokens, err = token.Open(ctx, token.Config{
			Keys: f.JWTKeys, Issuer: f.JWTIssuer, Audience: f.JWTAudience, UserClaim: f.JWTUser, RolesClaim: f.JWTRoles, Log: b.log,
		})
		if err != nil {
			return fmt.Errorf("--jwt-keys: %w", err)
		}
		b.onClose("JWKS reloading", func(context.Context) error { b.credentials.tokens.Close(); return nil })
	}
	if f.TLSCert == "" {
		return nil
	}
	return b.loadCertificate(ctx, tlsreload.Files{
		Cert:     tlsfile.File{Flag: "--tls-cert", Path: f.TLSCert, Password: f.KeystorePassword, PasswordFile: f.KeystorePasswordFile},
		Key:      tlsfile.File{Flag: "--tls-key", Path: f.TLSKey, Password: f.KeystorePassword, PasswordFile: f.KeystorePasswordFile},
		ClientCA: tlsfile.File{Flag: "--tls-client-ca", Path: f.TLSClientCA, Password: f.TruststorePassword, PasswordFile: f.TruststorePasswordFile},
	})
}

func (b *Broker) loadCertificate(ctx context.Context, files tlsreload.Files) error {
	reloader, err := tlsreload.Open(files, b.log)
	if err != nil {
		return err
	}
	b.credentials.tls = reloader
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { reloader.Run(ctx) })
	b.onClose("certificate reloading", func(context.Context) error { cancel(); running.Wait(); return nil })
	return b.metrics.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "queen_tls_certificate_expiry_timestamp_seconds", Help: "Unix time at which the certificate of the TLS listeners expires.",
	}, func() float64 { return float64(reloader.Expires().Unix()) }))
}

// openAccess loads the users and ACLs, and makes sure that somebody can administer them.
func (b *Broker) openAccess(ctx context.Context, db *store.DB, deadline time.Time) error {
	cfg := access.Config{DB: db, Log: b.log, Registry: b.metrics, CertificateUser: b.cfg.TLSUser, AllowIfNoACL: b.cfg.AllowIfNoACL}
	if b.credentials.tokens != nil {
		cfg.VerifyToken = b.credentials.tokens.Verify
	}
	if b.credentials.tls != nil {
		cfg.TrustsCA = b.credentials.tls.TrustsCA
	}
	if err := b.retryUnavailable(ctx, deadline, func() (err error) {
		b.access, err = access.Open(ctx, cfg)
		return err
	}); err != nil {
		return err
	}
	b.onClose("access control", func(context.Context) error { b.access.Close(); return nil })
	if password := b.cfg.AdminPassword; password != "" {
		if err := b.retryUnavailable(ctx, deadline, func() error { return b.access.EnsureSuperuser(ctx, adminUser, password) }); err != nil {
			return fmt.Errorf("set the password of %s: %w", adminUser, err)
		}
		return nil
	}
	open := slices.ContainsFunc(slices.Concat(b.listeners.kafka, b.listeners.http), listener.Open)
	image := b.access.Image()
	if !slices.ContainsFunc(image.Users(), func(u access.User) bool {
		return u.Superuser && !image.Disabled(u.Name) && (open || len(u.Credentials) > 0)
	}) {
		return fmt.Errorf("no superuser could log in to this broker: set QUEEN_ADMIN_PASSWORD or --admin-password-file to create the user %s", adminUser)
	}
	proxied := len(b.cfg.HTTPTrustedProxies) > 0 || b.cfg.HTTPPathPrefix != ""
	if proxied && !b.cfg.Insecure && image.Superuser(access.Anonymous("")) && slices.ContainsFunc(slices.Concat(b.listeners.http, b.listeners.registry), listener.Open) {
		return errors.New("every visitor of the proxy would be a superuser: set QUEEN_ADMIN_PASSWORD or --admin-password-file, or --insecure if the proxy admits only administrators")
	}
	return nil
}
