package storagelimit

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// KeyValues stands for the key-value store, which is limited like a queue.
const KeyValues = ""

// Results stands for the results of jobs. No queue has that name, so they are refused only when all new data is. A queue
// that is refused for its backlog must be able to work it off.
const Results = "\x00"

const (
	// Unlimited, as Config.MaxBytes, asks for no limit.
	Unlimited = -1
	// BytesMin is the lowest limit. An empty installation takes a few MiB.
	BytesMin = 32 << 20
	// DefaultBytesMin is the default limit, unless the tables take more than half of it already.
	DefaultBytesMin = 10_000_000_000
)

// rowBytes is about what a write takes besides its data.
const rowBytes = 512

// Config holds the dependencies of a Guard.
type Config struct {
	Context  context.Context // ends when the engine stops
	DB       *store.DB
	Log      *slog.Logger
	Retrier  *dbcall.Retrier       // says how long a write may wait
	Registry prometheus.Registerer // may be nil

	MaxBytes int64        // this broker's limit, Unlimited, or 0 for the default. Another broker's may apply
	Instance uuid.UUID    // of this broker
	Brokers  func() int   // counts the live brokers
	Unstored func() int64 // returns the bytes that this broker has admitted but not yet committed
}

// Guard admits new data while there is space for it. It is safe for concurrent use, and a nil Guard admits everything.
type Guard struct {
	cfg        Config
	current    atomic.Pointer[decision]          // nil without a limit
	wake       chan struct{}                     // asks for a measurement
	vacuumDue  atomic.Pointer[[]string]          // tables
	vacuums    int                               // in a row; owned by the task that vacuums
	idleAdvice atomic.Pointer[map[string]string] // by queue
	idle       idleSearch                        // owned by the task that looks for idle groups
	refusals   prometheus.Counter
	rounds     // owned by the task that measures
}

// decision is the result of one measurement.
type decision struct {
	refusals
	allowance int64
	spent     atomic.Int64
	// Small writes have a second allowance, so that another queue's unstored data does not make them wait.
	smallAllowance int64
	smallSpent     atomic.Int64
	replaced       chan struct{} // closed after the next measurement
}

// New returns a Guard. Unless cfg is Unlimited, writes wait until its tasks have measured the files.
func New(cfg Config) *Guard {
	g := &Guard{cfg: cfg, wake: make(chan struct{}, 1)}
	g.refusals = promauto.With(cfg.Registry).NewCounter(prometheus.CounterOpts{
		Name: "queen_storage_limit_refusals_total", Help: "Writes that this broker refused because of --max-storage.",
	})
	if cfg.MaxBytes != Unlimited {
		g.decide(&decision{})
	}
	g.measureSoon()
	return g
}

// decide replaces the current decision. d is nil if there is no limit.
func (g *Guard) decide(d *decision) {
	if d != nil {
		d.replaced = make(chan struct{})
	}
	before := g.current.Swap(d)
	if before != nil {
		close(before.replaced)
	}
}

func (g *Guard) measureSoon() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// Limited reports whether the cluster has a limit, so that a caller need not count bytes otherwise.
func (g *Guard) Limited() bool { return g != nil && g.current.Load() != nil }

// Admit counts bytes of new data for a queue, or refuses them with queentype.ErrStorageFull. If this broker has used up
// its allowance, Admit calls beforeWait, unless that is nil, and waits for the next measurement.
func (g *Guard) Admit(ctx context.Context, queue string, bytes int, beforeWait func()) error {
	if !g.Limited() {
		return nil
	}
	var timeout <-chan time.Time
	for d := g.current.Load(); d != nil; d = g.current.Load() {
		if err := g.refusal(d, queue); err != nil {
			g.refusals.Inc()
			return err
		}
		admitted := g.spend(d, bytes)
		if admitted {
			break
		}
		if timeout == nil {
			timeout = time.After(time.Until(g.cfg.Retrier.Deadline(ctx)))
			if beforeWait != nil {
				beforeWait()
			}
		}
		select {
		case <-d.replaced:
		case <-g.cfg.Context.Done():
			return queentype.ErrClosing
		case <-ctx.Done():
			return errUnmeasured
		case <-timeout:
			return errUnmeasured
		}
	}
	return nil
}

// Refusal returns the error with which Admit would refuse a queue, or nil. It never waits. A caller that then
// writes must [Guard.Count] the bytes.
func (g *Guard) Refusal(queue string) error {
	if g == nil {
		return nil
	}
	if d := g.current.Load(); d != nil {
		return g.refusal(d, queue)
	}
	return nil
}

var errUnmeasured = fmt.Errorf("%w: the write waited in vain for a check of --max-storage; retry", queentype.ErrUnavailable)

// Count is Admit for data that only moves between tables, which is never refused. It may be a reason to measure.
func (g *Guard) Count(bytes int) {
	if g == nil {
		return
	}
	if d := g.current.Load(); d != nil {
		g.spend(d, bytes)
	}
}

// spend reports whether any allowance was left. It asks for a measurement at half, so that writes rarely wait.
func (g *Guard) spend(d *decision, bytes int) bool {
	n := int64(bytes + rowBytes)
	spent := d.spent.Add(n)
	if spent > d.allowance/2 {
		g.measureSoon()
	}
	return spent-n < d.allowance || n <= smallWriteBytes && d.smallSpent.Add(n) <= d.smallAllowance
}

// refusal adds the advice about the queue's idle group to the refusal of a decision.
func (g *Guard) refusal(d *decision, queue string) error {
	err := d.refusal(queue)
	if err == nil {
		return nil
	}
	if advice := g.idleGroupAdvice()[queue]; advice != "" {
		return fmt.Errorf("%w. Deletion is held back: %s", err, advice)
	}
	return err
}

func (d *decision) refusal(queue string) error {
	const fix = "; delete data or raise the limit, then retry"
	switch {
	case d.all:
		return fmt.Errorf("%w: Queen's tables have reached --max-storage"+fix, queentype.ErrStorageFull)
	case !slices.Contains(d.brokers, queue):
		return nil
	case d.outgrown:
		return fmt.Errorf("%w: the files of Queen's tables have outgrown --max-storage, and their free space is in other tables; run queen doctor", queentype.ErrStorageFull)
	case queue == KeyValues:
		return fmt.Errorf("%w: Queen's tables are near --max-storage, and the key-value store is among the largest"+fix, queentype.ErrStorageFull)
	}
	return fmt.Errorf("%w: Queen's tables are near --max-storage, and queue %q is among the largest"+fix, queentype.ErrStorageFull, queue)
}
