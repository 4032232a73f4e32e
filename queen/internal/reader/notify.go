package reader

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	// The writes during the pause after a hint share the next one.
	sendPause       = 5 * time.Millisecond
	sendPauseFactor = 10                     // least ratio of that pause to the time that sending took
	collectFor      = 100 * time.Millisecond // how long a hint that is not urgent may wait
	lastSendFor     = 500 * time.Millisecond // how long unsent hints may delay a shutdown

	listenPause = 250 * time.Millisecond // before the listener checks again whether it is needed
	failedPause = 5 * time.Second        // after it has failed, since a pooler may not support it
)

// hinted receives the hints of other brokers.
type hinted interface {
	// Hint names written partitions of a queue, or none if any may have been written. It reports
	// whether this broker has a reader there.
	Hint(queue int64, partitions []int64) bool
	// HintAll says that any queue may have been written.
	HintAll()
	// SetListening says whether hints arrive.
	SetListening(listening bool)
}

// NotifierConfig configures a Notifier.
type NotifierConfig struct {
	DB     *store.DB
	Log    *slog.Logger
	Alone  func() bool // reports whether no other broker is known
	Reader hinted
}

// Notifier sends and receives hints.
type Notifier struct {
	cfg     NotifierConfig
	self    string
	urgent  chan struct{} // capacity 1
	hintAll atomic.Bool   // the next hint stands for all queues

	mu      sync.Mutex
	backlog backlog // guarded by mu
}

// NewNotifier returns a Notifier. It starts no goroutines.
func NewNotifier(cfg NotifierConfig) *Notifier {
	return &Notifier{cfg: cfg, self: rand.Text(), urgent: make(chan struct{}, 1), backlog: newBacklog()}
}

// Written reports a write that this broker has committed. It does not block.
func (svc *Notifier) Written(queue, partition int64) {
	if svc.cfg.Alone() {
		return
	}
	svc.mu.Lock()
	urgent := svc.backlog.written(queue, partition, time.Now())
	svc.mu.Unlock()
	if urgent {
		select {
		case svc.urgent <- struct{}{}:
		default:
		}
	}
}

// Run sends and receives hints until ctx ends.
func (svc *Notifier) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { svc.listen(ctx) })
	// The last writes still get their hints.
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	context.AfterFunc(ctx, func() { time.AfterFunc(lastSendFor, cancel) })
	for stopping := false; !stopping; {
		select {
		case <-ctx.Done():
			stopping = true
		case <-svc.urgent:
		case <-time.After(collectFor):
		}
		began := time.Now()
		sent := svc.sendBacklog(sending)
		if sent {
			delay.Sleep(ctx, max(sendPause, sendPauseFactor*dbcall.EstimateWork(time.Since(began), 0)))
		}
	}
}

// sendBacklog reports whether there was anything to send. If a hint fails, the next one stands for all queues.
func (svc *Notifier) sendBacklog(ctx context.Context) (sent bool) {
	svc.mu.Lock()
	next := svc.backlog.take(time.Now())
	svc.mu.Unlock()
	sender, payloads := svc.self, next.encode()
	if svc.hintAll.Swap(false) {
		sender, payloads = "all", [][]int64{nil} // under another name, so that this broker's listener receives it too
	}
	for _, ids := range payloads {
		if err := svc.cfg.DB.SendHint(ctx, sender, ids); err != nil {
			svc.cfg.Log.Debug("other brokers were not notified of a write, and will find it by polling", "error", err)
			svc.hintAll.Store(!svc.cfg.Alone())
			if ids == nil { // the server may deny every notification
				delay.Sleep(ctx, time.Second)
			}
			break
		}
	}
	return len(payloads) > 0
}

// listen lets the reader rely on hints only once one has arrived, because a pooler may accept LISTEN and deliver nothing.
func (svc *Notifier) listen(ctx context.Context) {
	for ctx.Err() == nil {
		pause, received := listenPause, false
		wanted := func() bool {
			peers := !svc.cfg.Alone()
			if peers && !received {
				svc.hintAll.Store(true) // this also covers the writes from before this broker knew of a peer
			}
			return peers
		}
		err := svc.cfg.DB.ListenForHints(ctx, svc.self, wanted, func(ids []int64) {
			received = true
			svc.cfg.Reader.SetListening(true)
			svc.receive(ids)
		})
		svc.cfg.Reader.SetListening(false)
		if err != nil && ctx.Err() == nil {
			svc.cfg.Log.Debug("other brokers' writes are found only by polling for now", "error", err)
			pause = failedPause
		}
		delay.Sleep(ctx, pause)
	}
}

func (svc *Notifier) receive(ids []int64) {
	if len(ids) == 0 {
		svc.cfg.Reader.HintAll()
	}
	m, now := decode(ids), time.Now()
	var read []int64
	for queue, partitions := range m.written {
		if svc.cfg.Reader.Hint(queue, partitions) {
			read = append(read, queue)
		}
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.backlog.request(read, now)
	svc.backlog.requested(m.requests, now)
}
