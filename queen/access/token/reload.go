package token

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/parse"
	"queenmq/queen/redirect"
)

const (
	keySetBytesMax = 1 << 20
	fetchTimeout   = 5 * time.Second
	fetchEvery     = 5 * time.Minute  // limits how long a withdrawn key is accepted
	reloadPause    = 10 * time.Second // also how often a file is read and a failure retried
)

// Config configures a Verifier. Keys, Issuer and Audience are required.
type Config struct {
	Keys       string // the path or https URL of a JWKS
	Issuer     string
	Audience   string
	UserClaim  string // default sub
	RolesClaim string // default roles
	Log        *slog.Logger
	Transport  http.RoundTripper // default http.DefaultTransport
}

// Verifier verifies tokens and keeps its keys up to date.
type Verifier struct {
	cfg    Config
	remote bool
	keys   atomic.Pointer[keySet]

	requests chan chan struct{} // for a reload; the inner channel is closed afterwards
	closed   <-chan struct{}
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

// Open loads the keys. A bad file is an error. A URL that fails is logged and retried, so
// that a broker can start while the identity provider is down.
func Open(ctx context.Context, cfg Config) (*Verifier, error) {
	cfg.UserClaim, cfg.RolesClaim = cmp.Or(cfg.UserClaim, "sub"), cmp.Or(cfg.RolesClaim, "roles")
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	v := &Verifier{cfg: cfg, remote: strings.HasPrefix(cfg.Keys, "https://"), requests: make(chan chan struct{})}
	if cfg.Issuer == "" || cfg.Audience == "" {
		return nil, errors.New("an issuer and an audience are required to verify tokens")
	}
	if !v.remote && strings.Contains(cfg.Keys, "://") {
		return nil, errors.New("the JWKS must be a file or an https URL")
	}
	if v.remote && misreadURL(cfg.Keys) {
		return nil, errMalformedURL
	}
	v.keys.Store(&keySet{})
	err := v.reload(ctx)
	if err != nil && !v.remote {
		return nil, err
	}
	ctx, v.cancel = context.WithCancel(context.WithoutCancel(ctx))
	v.closed = ctx.Done()
	v.wg.Go(func() { v.run(ctx, err) })
	return v, nil
}

// Close stops reloading.
func (v *Verifier) Close() {
	v.cancel()
	v.wg.Wait()
}

func (v *Verifier) run(ctx context.Context, firstResult error) {
	timer := time.NewTimer(v.nextReload(ctx, firstResult))
	defer timer.Stop()
	var lastRequested time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			timer.Reset(v.nextReload(ctx, v.reload(ctx)))
		case done := <-v.requests:
			if time.Since(lastRequested) >= reloadPause {
				timer.Reset(v.nextReload(ctx, v.reload(ctx)))
				lastRequested = time.Now()
			}
			close(done)
		}
	}
}

// nextReload logs a failed reload and returns the time until the next one.
func (v *Verifier) nextReload(ctx context.Context, result error) time.Duration {
	if result != nil && ctx.Err() == nil {
		v.cfg.Log.Error("cannot load the JWKS; keeping the previous keys", "keys", len(v.keys.Load().keys), "error", result)
	}
	if result == nil && v.remote {
		return fetchEvery
	}
	return reloadPause
}

// awaitReload reloads the keys, unless another token caused that within reloadPause.
func (v *Verifier) awaitReload(ctx context.Context) {
	done := make(chan struct{})
	select {
	case v.requests <- done:
		select {
		case <-done:
		case <-ctx.Done():
		}
	case <-ctx.Done():
	case <-v.closed:
	}
}

func (v *Verifier) reload(ctx context.Context) error {
	data, err := v.read(ctx)
	if err != nil {
		return err
	}
	keys, err := parseKeySet(data, !v.remote)
	if err == nil && len(keys.keys) == 0 && v.keys.Load().source == nil {
		return errNotJWKS // later, an empty list withdraws all keys
	}
	if err == nil && !bytes.Equal(data, v.keys.Load().source) {
		v.keys.Store(keys)
		v.cfg.Log.Info("JWKS loaded", "keys", len(keys.keys))
		v.logSkipped(keys.skipped)
	}
	return err
}

// logSkipped warns of the signing keys that cannot be used. Providers list their encryption keys as a matter of course.
func (v *Verifier) logSkipped(reasons []error) {
	const linesMax = 10
	reasons = slices.DeleteFunc(slices.Clone(reasons), func(err error) bool { return errors.Is(err, errNotForSignatures) })
	for _, reason := range reasons[:min(len(reasons), linesMax)] {
		v.cfg.Log.Warn("a key of the JWKS cannot be used, so its tokens are refused", "error", reason)
	}
}

func (v *Verifier) read(ctx context.Context) ([]byte, error) {
	if !v.remote {
		return parse.FileBytes("read the JWKS", v.cfg.Keys)
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, v.cfg.Keys, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true
	client := http.Client{
		Transport:     v.cfg.Transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", withoutCredentials(request.URL), errors.Unwrap(err)) // err has the query
	}
	defer response.Body.Close()
	if moved := redirect.Describe(response); moved != "" {
		return nil, fmt.Errorf("fetch %s: %s", withoutCredentials(request.URL), moved)
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned status %d, not 200", withoutCredentials(request.URL), response.StatusCode)
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, keySetBytesMax+1))
	if len(data) > keySetBytesMax {
		return nil, errors.New("the JWKS is larger than 1 MiB")
	}
	return data, err
}
