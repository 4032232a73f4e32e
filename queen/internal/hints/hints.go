// Package hints tells other brokers about writes with PostgreSQL's NOTIFY, so that their waiting readers
// need not wait for the next poll. Create a [Service] with [New], and start [Service.Run].
//
// A hint follows the commit, names only queues, and may be lost. It makes the receiver poll at once, and
// the poll decides what was written. A single broker neither sends nor listens.
package hints

import (
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/delay"
	"queenmq/store"
)

const (
	// The writes during the pause after a hint share the next one.
	sendPause       = 5 * time.Millisecond
	sendPauseFactor = 10 // least ratio of that pause to the time that sending took
	sendPauseMax    = time.Second

	listenPause = 250 * time.Millisecond // before the listener checks again whether it is needed
	failedPause = 5 * time.Second        // after it has failed, since a pooler may not support it
)

// Config configures a Service.
type Config struct {
	DB     *store.DB
	Log    *slog.Logger
	Alone  func() bool          // reports whether no other broker is known
	OnHint func(queues []int64) // receives the queues that another broker has written; none stands for any
}

// Service sends and receives hints.
type Service struct {
	cfg  Config
	self string
	wake chan struct{} // capacity 1

	mu      sync.Mutex
	written map[int64]struct{} // queues since the last hint; guarded by mu
}

// New returns a Service. It starts no goroutines.
func New(cfg Config) *Service {
	return &Service{cfg: cfg, self: rand.Text(), wake: make(chan struct{}, 1), written: map[int64]struct{}{}}
}

// Written reports a write that this broker has committed. It does not block.
func (svc *Service) Written(queue int64) {
	if svc.cfg.Alone() {
		return
	}
	svc.mu.Lock()
	svc.written[queue] = struct{}{}
	svc.mu.Unlock()
	select {
	case svc.wake <- struct{}{}:
	default:
	}
}

// Run sends and receives hints until ctx ends.
func (svc *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { svc.listen(ctx) })
	for {
		select {
		case <-ctx.Done():
			return
		case <-svc.wake:
		}
		svc.mu.Lock()
		queues := slices.Collect(maps.Keys(svc.written))
		clear(svc.written)
		svc.mu.Unlock()
		if len(queues) == 0 {
			continue
		}
		began := time.Now()
		if err := svc.cfg.DB.SendHint(ctx, svc.self, queues); err != nil {
			svc.cfg.Log.Debug("other brokers were not notified of a write, and will find it by polling", "error", err)
		}
		delay.Sleep(ctx, min(max(sendPause, sendPauseFactor*time.Since(began)), sendPauseMax))
	}
}

func (svc *Service) listen(ctx context.Context) {
	for ctx.Err() == nil {
		pause := listenPause
		err := svc.cfg.DB.ListenForHints(ctx, svc.self, func() bool { return !svc.cfg.Alone() }, svc.cfg.OnHint)
		if err != nil && ctx.Err() == nil {
			svc.cfg.Log.Debug("other brokers' writes are found only by polling for now", "error", err)
			pause = failedPause
		}
		delay.Sleep(ctx, pause)
	}
}
