package catalog

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/task"
	"queenmq/store"
)

const (
	roundEvery     = 5 * time.Second
	queuesPerRound = 32
	// A queue's first exchanges follow in consecutive rounds. Later ones wait for exchangeEvery.
	quickExchanges = 6
	exchangeEvery  = 30 * time.Second
	saveAttempts   = 3
	// growthGrace covers the default metadata refresh of the common clients. Sarama's is the longest, with 10 minutes.
	growthGrace = 15 * time.Minute
	// lookupTimeout keeps a slow database from delaying the response to which a warning is added.
	lookupTimeout = 5 * time.Second
)

// KeyCheckConfig holds the dependencies of a KeyCheck.
type KeyCheckConfig struct {
	DB          *store.DB
	Log         *slog.Logger
	CallTimeout time.Duration
}

// KeyCheck samples keys and reports disagreements. It is safe for concurrent use.
type KeyCheck struct {
	cfg KeyCheckConfig

	mu    sync.RWMutex
	notes map[int64]*notes // by queue id; guarded by mu
}

// NewKeyCheck returns a KeyCheck.
func NewKeyCheck(cfg KeyCheckConfig) *KeyCheck { return &KeyCheck{cfg: cfg, notes: map[int64]*notes{}} }

type (
	sampleRow struct {
		Name       string
		Count      int
		GrownAt    *time.Time
		Now        time.Time
		Dependents KeyDependents
		Version    int64
		Sample     []byte
		Warnings   []storedWarning
	}
)

// KeyDependents returns the features of a queue that depend on the key, or none if they cannot be read.
func (svc *KeyCheck) KeyDependents(ctx context.Context, queue int64) KeyDependents {
	if rows := lookUp[KeyDependents](ctx, svc, store.KeyDependentsSQL, store.Args{{"queue", queue}}); len(rows) > 0 {
		return rows[0]
	}
	return KeyDependents{}
}

// KeyWarnings returns the warnings of a queue, or for 0 the first of all queues. It returns none if they cannot be read.
func (svc *KeyCheck) KeyWarnings(ctx context.Context, queue int64) []store.KeyWarning {
	return lookUp[store.KeyWarning](ctx, svc, store.KeyWarningsSQL, store.Args{{"queue", queue}})
}

func lookUp[Row any](ctx context.Context, svc *KeyCheck, query *store.Statement, args store.Args) []Row {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	rows, _ := store.Query[Row](ctx, svc.cfg.DB, query, args) // the store logs a failure
	return rows
}

// Task exchanges samples.
func (svc *KeyCheck) Task() task.Task {
	return task.Task{Name: "key_check", Every: roundEvery, Round: func(ctx context.Context) error { return svc.Round(ctx, 0) }}
}

// Round exchanges the samples that are due within the given time, the oldest first. A queue without new keys costs no query.
func (svc *KeyCheck) Round(ctx context.Context, within time.Duration) error {
	exchanged := 0
	for _, n := range svc.dueAt(time.Now().Add(within)) {
		count, writers := n.take()
		svc.schedule(n, len(writers) > 0)
		if len(writers) == 0 {
			continue
		}
		exchanged++
		if err := svc.exchange(ctx, n.queue, count, writers); err != nil || exchanged == queuesPerRound {
			return err
		}
	}
	return nil
}

func (svc *KeyCheck) dueAt(t time.Time) []*notes {
	svc.mu.RLock()
	defer svc.mu.RUnlock()
	all := slices.SortedFunc(maps.Values(svc.notes), func(a, b *notes) int { return a.due.Compare(b.due) })
	return slices.DeleteFunc(all, func(n *notes) bool { return n.due.After(t) })
}

// schedule sets a queue's next exchange. It drops the queue if it had no keys, or if others wait for its slot.
func (svc *KeyCheck) schedule(n *notes, active bool) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	n.due, n.exchanges = time.Now(), n.exchanges+1
	if n.exchanges >= quickExchanges {
		n.due = n.due.Add(exchangeEvery)
	}
	if !active || len(svc.notes) > queuesMax-queuesPerRound {
		delete(svc.notes, n.queue)
	}
}

// exchange merges new placements into a queue's stored sample. It starts again if another broker came first.
func (svc *KeyCheck) exchange(ctx context.Context, queue int64, count int, fresh []writerSample) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	for range saveAttempts {
		rows, err := store.Query[sampleRow](ctx, svc.cfg.DB, store.KeySampleReadSQL, store.Args{{"queue", queue}})
		if err != nil || len(rows) == 0 || rows[0].Count != count {
			return err
		}
		row := &rows[0]
		s := decodeSample(row.Sample, basis{sampleVersion, count, row.GrownAt != nil && row.Now.Sub(*row.GrownAt) < growthGrace})
		s.merge(fresh, row.Now)
		encoded, err := json.Marshal(s)
		if err != nil {
			return err
		}
		warnings := s.warnings(row.Name, row.Dependents)
		saved, err := store.Query[bool](ctx, svc.cfg.DB, store.KeySampleSaveSQL, store.Args{
			{"queue", queue}, {"version", row.Version}, {"sample", encoded}, {"warnings", warnings},
		})
		if err != nil {
			return err
		}
		if len(saved) > 0 {
			svc.logChanges(row, warnings)
			return nil
		}
	}
	return nil
}

// logChanges logs the warnings that are new, so that the cluster logs each once.
func (svc *KeyCheck) logChanges(before *sampleRow, warnings []storedWarning) {
	for _, w := range warnings {
		if !slices.ContainsFunc(before.Warnings, func(old storedWarning) bool { return old.Writer == w.Writer && old.Until.After(before.Now) }) {
			svc.cfg.Log.Warn("writers disagree on the partition of a key", "queue", before.Name, "detail", w.Problem, "fix", w.Fix)
		}
	}
	if len(warnings) == 0 && len(before.Warnings) > 0 {
		svc.cfg.Log.Info("the sampled keys no longer show writers that disagree", "queue", before.Name)
	}
}
