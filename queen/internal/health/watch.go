package health

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	// stepEvery is the longest time for which a status is used.
	stepEvery = 250 * time.Millisecond
	// suspendedMin is how far the database's clock must get ahead of this host's to show that the host was suspended.
	suspendedMin = 3 * time.Second
)

var (
	// ErrCutOff is the cause with which a term ends.
	ErrCutOff = fmt.Errorf("%w: this broker was cut off from the cluster; retry, if possible at another broker", queentype.ErrUnavailable)
	// ErrNoHeartbeat means that this broker's heartbeats do not commit. A write that got it was not sent.
	ErrNoHeartbeat = fmt.Errorf("%w: this broker cannot commit a heartbeat", store.ErrUnavailable)
)

// Watch holds a broker's health state. It is safe for concurrent use.
type Watch struct {
	log     *slog.Logger
	current atomic.Pointer[Snapshot] // stored under mu

	mu        sync.Mutex // guards the fields below
	machine   Machine
	facts     Facts
	heartbeat heartbeat
	failure   error
	members   []int32
	peers     func(members []int32) map[int32]Peer
	endTerm   context.CancelCauseFunc
}

// heartbeat is a moment just before a heartbeat that has committed, on both clocks.
type heartbeat struct {
	local, database time.Time
	roundTrip       time.Duration // the most by which the database's clock was read later
}

// Snapshot is the state at one moment. It is immutable.
type Snapshot struct {
	Status
	Peers      map[int32]Peer
	Failure    error           // of the latest heartbeat
	CommitTime time.Duration   // of the last heartbeat that committed
	Term       context.Context // ends with ErrCutOff; while the broker is cut off, it has ended already

	at        time.Time
	heartbeat heartbeat
	resigned  bool
}

// Timeout extends the timeout of a call by the time that commits take at present: once for a connection or a lock that
// another commit holds, and once for the call's own.
func (s *Snapshot) Timeout(usual time.Duration) time.Duration { return usual + 2*s.CommitTime }

// HeartbeatAt returns the database's time just before the last heartbeat that committed.
func (s *Snapshot) HeartbeatAt() time.Time { return s.heartbeat.database }

// NewWatch returns the Watch of a broker that is about to send its first heartbeat. registry may be nil.
// The caller must clear Facts.Starting before the first request: until then, the broker cannot be cut off.
func NewWatch(log *slog.Logger, registry prometheus.Registerer) *Watch {
	w := &Watch{log: log, facts: Facts{Renewed: time.Now(), Starting: true}, peers: silentPeers}
	w.current.Store(&Snapshot{Status: Status{Report: Report{State: Serving}}, Term: w.beginTerm()})
	if registry != nil {
		desc := prometheus.NewDesc("queen_broker_state",
			"Always 1. The labels are this broker's health state and its cause.", []string{"state", "cause"}, nil)
		registry.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
			s := w.Now()
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, 1, s.State.String(), s.Cause.String())
		}))
	}
	return w
}

func silentPeers(members []int32) map[int32]Peer {
	peers := make(map[int32]Peer, len(members))
	for _, id := range members {
		peers[id] = Peer{}
	}
	return peers
}

func (w *Watch) beginTerm() (term context.Context) {
	term, w.endTerm = context.WithCancelCause(context.Background()) //nolint:forbidigo // a term belongs to no caller
	return term
}

// Run keeps the state current until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for ; ctx.Err() == nil; delay.Sleep(ctx, stepEvery) {
		w.refresh()
	}
}

// Now returns the current state. It does not rely on Run, which a resumed process may schedule after a request.
func (w *Watch) Now() *Snapshot {
	if time.Since(w.current.Load().at) > stepEvery {
		w.refresh()
	}
	return w.current.Load()
}

func (w *Watch) refresh() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.step()
}

// Observe changes the facts, except for Facts.Peers.
func (w *Watch) Observe(change func(*Facts)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.step() // a new heartbeat must not hide that the previous one had expired
	change(&w.facts)
	w.step()
}

// SetPeerSource sets the function that returns Facts.Peers for the ids of the other members. It must not block.
func (w *Watch) SetPeerSource(peers func(members []int32) map[int32]Peer) {
	w.Observe(func(*Facts) { w.peers = peers })
}

// Committed records a heartbeat. The database's clock was read after began, and before the heartbeat.
func (w *Watch) Committed(began, database time.Time) {
	w.Observe(func(f *Facts) {
		// The clock of a suspended virtual machine may stand still.
		if last := w.heartbeat; !last.local.IsZero() && database.Sub(last.database) > time.Since(last.local)+suspendedMin {
			f.Woke = time.Now()
		}
		w.heartbeat = heartbeat{began, database, f.RoundTrips[0]}
	})
}

// Renewed records how long the last heartbeat took to commit, and the ids of the other brokers, as read after it.
func (w *Watch) Renewed(commitTime time.Duration, members []int32) {
	w.Observe(func(f *Facts) {
		f.Renewed, f.CommitTime, f.Failed, w.failure, w.members = w.heartbeat.local, commitTime, false, nil, members
	})
}

// Failed records a failed heartbeat.
func (w *Watch) Failed(err error) {
	w.Observe(func(f *Facts) {
		f.Failed, w.failure = true, err
		if !errors.Is(err, ErrNoHeartbeat) {
			f.RoundTrips[0] = 0 // the last measurement no longer holds
		}
	})
}

// step publishes a new snapshot. The caller holds mu.
func (w *Watch) step() {
	w.facts.Peers = w.peers(w.members)
	was, now := w.current.Load(), time.Now()
	s := &Snapshot{
		Status: w.machine.Step(now, &w.facts), Peers: w.facts.Peers, Failure: w.failure, CommitTime: w.facts.CommitTime, Term: was.Term,
		at: now, heartbeat: w.heartbeat, resigned: w.facts.Resigned,
	}
	if s.State == CutOff {
		w.endTerm(ErrCutOff)
	} else if was.State == CutOff {
		s.Term = w.beginTerm()
	}
	w.current.Store(s)
	switch {
	case s.State == was.State && s.Cause == was.Cause:
	case s.Cause == NoCause:
		w.log.Info("broker state changed", "state", s.State.String(), "was", was.State.String())
	default:
		w.log.Warn("broker state changed", "state", s.State.String(), "cause", s.Cause.String(), "was", was.State.String(),
			"heartbeat_age", s.HeartbeatAge.Round(time.Millisecond), "round_trip", s.RoundTrip.Round(time.Microsecond))
	}
}
