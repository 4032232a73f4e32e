package access

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"queenmq/queen/access/token"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	callTimeout  = 10 * time.Second
	writeTimeout = 30 * time.Second

	// Clients cause refreshes, so their rate and the time spent waiting are limited.
	refreshesPerSecond = 10
	refreshBurst       = 20
	refreshTimeout     = 3 * time.Second
)

// Config configures a Service. Only DB is required.
type Config struct {
	DB       *store.DB
	Log      *slog.Logger
	Registry prometheus.Registerer

	// VerifyToken checks a bearer token, usually with [token.Verifier.Verify]. Its errors
	// are logged. If it is nil, every token is refused.
	VerifyToken func(ctx context.Context, raw string) (token.Claims, error)
	// CertificateUser selects the user name of a client certificate: cn (default), dn or uri.
	CertificateUser string
	// TrustsCA reports whether a certificate is that of a CA whose clients may connect now. It is
	// called for every authorization. If it is nil, a CA is trusted until it expires.
	TrustsCA func(*x509.Certificate) bool
	// AllowIfNoACL lets every authenticated client use a resource that no ACL matches,
	// like Kafka's allow.everyone.if.no.acl.found.
	AllowIfNoACL bool
	// PollEvery is how soon a change made through another broker is noticed. Default 500 ms.
	PollEvery time.Duration
	// FailureDelay delays the first failed login from an address. Further failures take up
	// to 50 times as long. Default 100 ms.
	FailureDelay time.Duration
}

// Service keeps the current [Image], logs clients in, and changes users, ACLs and quotas.
type Service struct {
	cfg      Config
	retrier  dbcall.Retrier
	audit    *auditLog
	hasher   *hasher
	failures failureCounts
	pending  pendingLogins
	usage    *rateMeter[usageKey]

	// Only run reads from PostgreSQL, so an older image never replaces a newer one.
	image       atomic.Pointer[Image]
	proposed    atomic.Pointer[Image] // the result of this broker's last change; run takes it if PostgreSQL still has its version
	nextLoad    atomic.Pointer[load]
	unreachable atomic.Bool   // the last load failed
	loadSoon    chan struct{} // requests a load within the rate limit
	loadNow     chan struct{}

	writeSlot semaphore // keeps this broker's changes from conflicting with each other

	closed <-chan struct{}
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// load is one query for changes, shared by all callers that asked before it began.
type load struct {
	done chan struct{}
	err  error
}

// Open reads the users and ACLs and starts polling for changes. ctx bounds the opening only.
func Open(ctx context.Context, cfg Config) (*Service, error) {
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	cfg.CertificateUser = cmp.Or(cfg.CertificateUser, "cn")
	cfg.PollEvery = cmp.Or(cfg.PollEvery, 500*time.Millisecond)
	cfg.FailureDelay = cmp.Or(cfg.FailureDelay, 100*time.Millisecond)
	switch {
	case cfg.DB == nil:
		return nil, errors.New("access: Config.DB is required")
	case cfg.PollEvery < 0 || cfg.FailureDelay < 0:
		return nil, errors.New("access: Config.PollEvery and Config.FailureDelay must not be negative")
	case certificateNames[cfg.CertificateUser] == nil:
		return nil, fmt.Errorf("access: Config.CertificateUser is %q: use cn, dn or uri", cfg.CertificateUser)
	}
	rows, _, err := cfg.DB.ReadAccess(ctx, uuid.Nil)
	if err != nil {
		return nil, err
	}
	s := &Service{
		cfg: cfg, audit: newAuditLog(cfg.Log, cfg.Registry), hasher: newHasher(), usage: newRateMeter[usageKey](),
		retrier: dbcall.Retrier{
			DB: cfg.DB, Log: cfg.Log, WriteTimeout: writeTimeout, CallTimeout: callTimeout,
			Backoff: delay.Backoff{Min: 20 * time.Millisecond, Max: time.Second},
		},
		loadSoon: make(chan struct{}, 1), loadNow: make(chan struct{}, 1), writeSlot: make(semaphore, 1),
	}
	s.image.Store(s.imageOf(rows))
	s.nextLoad.Store(&load{done: make(chan struct{})})
	ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	s.closed = ctx.Done()
	s.wg.Go(func() { s.run(ctx) })
	return s, nil
}

// Close stops polling.
func (s *Service) Close() {
	s.cancel()
	s.wg.Wait()
}

// Image returns the newest image that this broker has read.
func (s *Service) Image() *Image { return s.image.Load() }

// Refresh returns once Image includes every change committed before the call. During a
// database outage it fails without waiting.
func (s *Service) Refresh(ctx context.Context) error {
	if s.unreachable.Load() {
		return fmt.Errorf("%w: read users and ACLs", queentype.ErrUnavailable)
	}
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return s.awaitLoad(ctx, s.loadSoon)
}

func (s *Service) awaitLoad(ctx context.Context, request chan<- struct{}) error {
	next := s.nextLoad.Load()
	select {
	case request <- struct{}{}:
	default:
	}
	select {
	case <-next.done:
		return dbcall.Wrap("read users and ACLs", next.err)
	case <-ctx.Done():
		return dbcall.Wrap("read users and ACLs", ctx.Err())
	case <-s.closed:
		return queentype.ErrClosing
	}
}

func (s *Service) run(ctx context.Context) {
	logError := dbcall.ErrorLogger(s.cfg.Log, "read users and ACLs")
	limiter := rate.NewLimiter(refreshesPerSecond, refreshBurst)
	poll := time.NewTicker(s.cfg.PollEvery)
	defer poll.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		case <-s.loadNow:
		case <-s.loadSoon:
			delay.Sleep(ctx, limiter.Reserve().Delay())
		}
		current := s.nextLoad.Swap(&load{done: make(chan struct{})})
		current.err = s.loadImage(ctx)
		s.unreachable.Store(current.err != nil)
		close(current.done)
		if current.err != nil && ctx.Err() == nil {
			logError(current.err)
		}
	}
}

func (s *Service) loadImage(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	image := cmp.Or(s.proposed.Swap(nil), s.Image())
	rows, changed, err := s.cfg.DB.ReadAccess(ctx, image.version)
	if changed {
		image = s.imageOf(rows)
	}
	if err == nil && image != s.Image() {
		close(s.image.Swap(image).replaced)
	}
	return err
}

// change stores what plan derives from the current image, and calls plan again if another
// broker's change came first. So whatever plan checks still holds at the commit.
func (s *Service) change(ctx context.Context, by *Identity, plan func(*Image) (store.AccessChange, error)) error {
	const verb = "change users and ACLs"
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if err := s.writeSlot.acquire(ctx); err != nil {
		return err
	}
	defer s.writeSlot.release()
	for applied := false; !applied; {
		if err := s.awaitLoad(ctx, s.loadNow); err != nil {
			return err
		}
		image := s.Image()
		change, err := plan(image)
		if err != nil {
			return err
		}
		if change.Empty() {
			return dbcall.Wrap(verb, s.cfg.DB.AwaitStandby(ctx))
		}
		call := uuid.New()
		next := image.with(change, call, s.cfg.AllowIfNoACL)
		err = s.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
			applied, err = s.cfg.DB.ChangeAccess(ctx, call, image.version, change)
			return err
		})
		if applied {
			s.proposed.Store(next)
		}
		if applied || errors.Is(err, store.ErrOutcomeUnknown) {
			s.audit.changed(by, image, change, applied)
		}
		if err != nil {
			return dbcall.Wrap(verb, err)
		}
	}
	_ = s.awaitLoad(ctx, s.loadNow) // the change is stored; if this fails, a later poll reads it
	return nil
}
