package access

import (
	"context"
	"crypto/x509"
	"slices"
	"sync/atomic"
	"time"
)

// Only the broker that verified a token or certificate notices its withdrawal. It then closes
// the client's connection, and with it the links that forward the client's requests. So brokers
// need not reload their keys and CAs at the same moment.

// withdrawalPoll is how often an open connection or a waiting request is checked.
const withdrawalPoll = 500 * time.Millisecond

// WatchIdentity calls end once the key that signed id's token is withdrawn, or its certificate
// is no longer trusted. For other identities it does nothing. end must not block, and may still
// be called while stop runs.
func (s *Service) WatchIdentity(id *Identity, end func()) (stop func()) {
	if id.withdrawn == nil {
		return func() {}
	}
	return pollUntil(id.withdrawn, end)
}

// WatchCertificate is WatchIdentity for the certificate of a TLS connection, whose client may
// have logged in by other means.
func (s *Service) WatchCertificate(verifiedChains [][]*x509.Certificate, end func()) (stop func()) {
	return pollUntil(func() bool { return !s.trusts(verifiedChains) }, end)
}

// Watch is [Service.Watch], and also ends the context with ErrRevoked when
// [Service.WatchIdentity] would call end.
func (c *Checker) Watch(ctx context.Context, check func(*Image) error) (context.Context, context.CancelFunc) {
	if c == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	stop := c.service.WatchIdentity(c.id, func() { cancel(ErrRevoked) })
	ctx, stopChecks := c.service.Watch(ctx, check)
	return ctx, func() { stop(); stopChecks(); cancel(nil) }
}

// pollUntil needs no goroutine between polls.
func pollUntil(done func() bool, then func()) (stop func()) {
	var stopped atomic.Bool
	var timer atomic.Pointer[time.Timer]
	var schedule func()
	schedule = func() {
		timer.Store(time.AfterFunc(withdrawalPoll, func() {
			switch {
			case stopped.Load():
			case done():
				then()
			default:
				schedule()
			}
		}))
	}
	schedule()
	return func() {
		stopped.Store(true)
		timer.Load().Stop()
	}
}

// trusts reports whether one of the chains still leads to a trusted CA, without passing a
// certificate that has expired. The handshake has checked the signatures.
func (s *Service) trusts(verifiedChains [][]*x509.Certificate) bool {
	now := time.Now()
	expired := func(c *x509.Certificate) bool { return now.After(c.NotAfter) }
	return slices.ContainsFunc(verifiedChains, func(chain []*x509.Certificate) bool {
		if s.cfg.TrustsCA == nil {
			return !slices.ContainsFunc(chain, expired)
		}
		// The CA's own dates are left to TrustsCA, which may know a renewed certificate.
		ca := slices.IndexFunc(chain, s.cfg.TrustsCA)
		return ca >= 0 && !slices.ContainsFunc(chain[:max(ca, 1)], expired)
	})
}
