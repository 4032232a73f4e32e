package jobs

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// lookupTimeout limits how long a response or a page waits for its warnings.
	lookupTimeout = 2 * time.Second
	// A search of all queues that takes slowSearch is reused for reuseFactor times its duration.
	slowSearch  = 100 * time.Millisecond
	reuseFactor = 50
	// popInterval is how long pops share a lookup.
	popInterval = 10 * time.Second

	reasonLate = "late"
)

// WorkerCheck looks up the warnings.
type WorkerCheck struct {
	db       *store.DB
	catalog  *catalog.Catalog
	searches singleflight.Group
	last     atomic.Pointer[cachedWarnings] // the latest slow search, or nil

	mu          sync.Mutex                             // guards the fields below
	recent      map[int64]func() []store.WorkerWarning // by queue
	recentSince time.Time
}

type cachedWarnings struct {
	found      []store.WorkerWarning
	validUntil time.Time
}

// NewWorkerCheck returns a WorkerCheck.
func NewWorkerCheck(db *store.DB, queues *catalog.Catalog) *WorkerCheck {
	return &WorkerCheck{db: db, catalog: queues}
}

// WorkerWarnings returns texts for the user about a queue, or for 0 about the first of all queues. The texts name only
// the queues and groups that the user sees. There are none if the lookup fails.
func (svc *WorkerCheck) WorkerWarnings(ctx context.Context, queue int64, seesSettings func(queue string) bool, seesGroup func(queue, group string) bool) (texts []string) {
	for _, w := range svc.find(ctx, queue) {
		if seesSettings(w.Queue) {
			texts = append(texts, describe(w, seesGroup))
		}
	}
	return texts
}

// PopWarning returns the warning for a named group's pop that got messages, if its queue keeps them because only named groups read it.
func (svc *WorkerCheck) PopWarning(ctx context.Context, got *queentype.Popped, seesGroup func(queue, group string) bool) string {
	q, err := svc.catalog.QueueUnchecked(ctx, queentype.QueueRef{Name: got.Queue})
	if err != nil {
		return ""
	}
	if o := &q.Desc.Load().Options; len(o.WorkerGroups) > 0 || !o.DeleteCompleted && len(o.RetentionGroups) == 0 {
		return ""
	}
	for _, w := range svc.recentLookup(ctx, q.ID)() {
		if w.Reason != reasonLate {
			return describe(w, seesGroup)
		}
	}
	return ""
}

// recentLookup returns the lookup that the pops of a queue share until the end of the current popInterval.
func (svc *WorkerCheck) recentLookup(ctx context.Context, queue int64) func() []store.WorkerWarning {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if time.Since(svc.recentSince) > popInterval {
		svc.recent, svc.recentSince = map[int64]func() []store.WorkerWarning{}, time.Now()
	}
	if svc.recent[queue] == nil {
		svc.recent[queue] = sync.OnceValue(func() []store.WorkerWarning { return svc.query(context.WithoutCancel(ctx), queue) })
	}
	return svc.recent[queue]
}

// find shares the searches of all queues, because each open overview page repeats them.
func (svc *WorkerCheck) find(ctx context.Context, queue int64) []store.WorkerWarning {
	if queue != 0 {
		return svc.query(ctx, queue)
	}
	if last := svc.last.Load(); last != nil && time.Now().Before(last.validUntil) {
		return last.found
	}
	shared, _, _ := svc.searches.Do("", func() (any, error) {
		began := time.Now()
		found := svc.query(context.WithoutCancel(ctx), 0)
		if took := time.Since(began); took >= slowSearch {
			svc.last.Store(&cachedWarnings{found, time.Now().Add(reuseFactor * took)})
		}
		return found, nil
	})
	return shared.([]store.WorkerWarning)
}

func (svc *WorkerCheck) query(ctx context.Context, queue int64) []store.WorkerWarning {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	rows, _ := svc.db.WorkerWarnings(ctx, queue) // the store logs a failure
	return rows
}
