package client

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"
)

// The pause between retries doubles from backoffMin to backoffMax.
const (
	backoffMin = 25 * time.Millisecond
	backoffMax = 2 * time.Second
)

// Brokers sends requests to one broker of a cluster, and moves to the next when that one fails. It
// is safe for concurrent use. It is for Queen's own commands, and may change in any release.
type Brokers struct {
	clients []*Client
	current atomic.Int64
	reached atomic.Bool // a request has succeeded, so the addresses and TLS settings are right
}

// NewBrokers returns the brokers at cfg.URL, if it is set, and at urls.
func NewBrokers(cfg Config, urls []string) (*Brokers, error) {
	if cfg.URL != "" {
		urls = append([]string{cfg.URL}, urls...)
	}
	if len(urls) == 0 {
		return nil, errors.New("client: URLs is empty; list at least one broker, such as http://127.0.0.1:6632")
	}
	if cfg.Timeout < 0 {
		return nil, errors.New("client: Client.Timeout is negative; use 0 for the default")
	}
	b := &Brokers{}
	for _, cfg.URL = range urls {
		c, err := New(cfg)
		if err != nil {
			return nil, err
		}
		b.clients = append(b.clients, c)
	}
	return b, nil
}

// Close closes the idle connections.
func (b *Brokers) Close() {
	for _, c := range b.clients {
		c.Close()
	}
}

// Current returns the broker that gets the next request.
func (b *Brokers) Current() *Client { return b.clients[b.current.Load()] }

// timeout returns the configured limit of one request.
func (b *Brokers) timeout() time.Duration { return b.clients[0].cfg.Timeout }

// Try runs one request at the current broker. If it fails, the next request goes to the next broker.
func (b *Brokers) Try(ctx context.Context, timeout time.Duration, request func(context.Context, *Client) error) error {
	at := b.current.Load()
	attempt, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := request(attempt, b.clients[at])
	switch {
	case err == nil:
		b.reached.Store(true)
	case ctx.Err() == nil && b.Retriable(err) && !hasStatus(err, http.StatusTooManyRequests):
		b.current.CompareAndSwap(at, (at+1)%int64(len(b.clients)))
	}
	return err
}

// Retriable reports whether the same request may succeed later or at another broker. A response
// that no broker sent, or a failed TLS handshake, is a configuration error at first. After a
// request has succeeded it is an outage, such as a proxy without a backend.
func (b *Brokers) Retriable(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		switch {
		case e.Status >= http.StatusInternalServerError, e.Status == http.StatusTooManyRequests, e.Status == http.StatusRequestTimeout:
			return true
		case isDenied(err), e.Status == http.StatusRequestEntityTooLarge:
			return false
		}
		return e.Code == "body_unreadable" || e.Code == "" && b.reached.Load()
	}
	if _, lost := errors.AsType[*url.Error](err); lost && !isTLSFailure(err) {
		return true
	}
	return b.reached.Load()
}

// Pause returns the time to wait after the given number of consecutive failures, of which err is
// the last. Retry-After applies once every broker has had its turn, and to a quota at once.
func (b *Brokers) Pause(failures int, err error) time.Duration {
	limit := min(backoffMin<<min(failures-1, 16), backoffMax)
	d := limit/2 + rand.N(limit/2)
	if e, ok := errors.AsType[*Error](err); ok && (failures >= len(b.clients) || e.Status == http.StatusTooManyRequests) {
		return max(d, e.RetryAfter)
	}
	return d
}

func hasStatus(err error, status int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status == status
}

func isDenied(err error) bool {
	return hasStatus(err, http.StatusUnauthorized) || hasStatus(err, http.StatusForbidden)
}

func isTLSFailure(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	network, ok := errors.AsType[*net.OpError](err)
	return untrusted || errors.Is(err, http.ErrSchemeMismatch) || ok && network.Op == "remote error"
}

// mayHaveApplied reports whether a request that failed with err may have taken effect.
func mayHaveApplied(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status >= http.StatusInternalServerError && e.Code != "storage_full"
	}
	network, ok := errors.AsType[*net.OpError](err)
	unsent := ok && network.Op == "dial" || isTLSFailure(err)
	return !unsent
}

// ItemError returns the error of one item of a push or a batch ack. Items have no HTTP status, so
// it is derived from the code.
func ItemError(code, message string) *Error {
	status := http.StatusBadRequest
	switch code {
	case "outcome_unknown", "unavailable", "storage_full", "timed_out", "overloaded", "closing", "not_coordinator":
		status = http.StatusServiceUnavailable
	case "internal", "schema_damaged":
		status = http.StatusInternalServerError
	case "quota_exceeded":
		status = http.StatusTooManyRequests
	case "unauthorized":
		status = http.StatusUnauthorized
	case "forbidden":
		status = http.StatusForbidden
	case "unknown_queue", "unresolvable":
		status = http.StatusNotFound
	case "lease_lost", "policy":
		status = http.StatusConflict
	case "message_too_large":
		status = http.StatusRequestEntityTooLarge
	}
	return &Error{Status: status, Code: code, Message: message}
}

// itemResults returns the n results of a request, which may be in its error. It returns an error
// if there are none.
func itemResults[T any](results []T, err error, n int) ([]T, error) {
	if e, ok := errors.AsType[*Error](err); ok && e.Items != nil {
		results, _ = decode[[]T](e.Items, nil)
	}
	switch {
	case len(results) == n:
		return results, nil
	case err == nil:
		return nil, ErrBadResponse
	}
	return nil, err
}
