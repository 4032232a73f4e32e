package maintenance

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/task"
	"queenmq/store"
)

// MergerConfig holds the dependencies and settings of a Merger.
type MergerConfig struct {
	DB       *store.DB
	Log      *slog.Logger
	Objects  *objectstore.Service // nil without an object store
	Registry prometheus.Registerer

	After          time.Duration // age at which small segments are merged; negative for never
	LocalRetention time.Duration // of topics that set none
	Every          time.Duration // pause between rounds
}

const partitionsMax = 1000 // per round

// Merger merges and offloads segments.
type Merger struct {
	cfg               MergerConfig
	db                *store.DB
	merged, offloaded prometheus.Counter

	pass   store.PassCursor
	behind bool // a partition of this pass has more work
}

// NewMerger returns a Merger. It starts no goroutines.
func NewMerger(cfg MergerConfig) *Merger {
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(cfg.Registry).NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	return &Merger{
		cfg: cfg, db: cfg.DB,
		merged:    counter("queen_merged_segments_total", "Segment rows removed by merging."),
		offloaded: counter("queen_offloaded_segments_total", "Segments moved from PostgreSQL to the object store."),
	}
}

// Task works on the partitions that mine accepts.
func (m *Merger) Task(mine func(partition int64) bool) task.Task {
	return task.Task{
		Name: "merge", Every: m.cfg.Every, MidPass: func() bool { return m.pass != store.PassCursor{} },
		Round: func(ctx context.Context) error { return m.MergeOnce(ctx, mine) },
	}
}

// MergeOnce runs rounds over the queues' first partitions while there is a backlog. It must not run
// concurrently with itself. VisitBlock serves the other partitions.
func (m *Merger) MergeOnce(ctx context.Context, mine func(partition int64) bool) error {
	if !m.enabled() {
		return nil
	}
	return dbcall.RepeatStep(ctx, func() (more bool, err error) {
		partitions, next, err := m.db.FirstPartitions(ctx, m.pass, partitionsMax, false)
		if err != nil {
			return false, task.BackOff(err)
		}
		r, err := m.runRound(ctx, partitions, mine)
		m.pass, m.behind = next, m.behind || r.behind
		if dbcall.AlreadyLogged(err) {
			return false, err
		}
		if next == (store.PassCursor{}) {
			more, m.behind = m.behind, false
			return more, err
		}
		return m.behind || len(r.advanced) > 0, err
	})
}

// VisitBlock is the task of merging in large queues.
func (m *Merger) VisitBlock(ctx context.Context, b store.Block) (BlockOutcome, error) {
	if !m.enabled() {
		return BlockOutcome{}, nil
	}
	for {
		r, err := m.runRound(ctx, b.Partitions, func(int64) bool { return true })
		if len(r.advanced) > 0 {
			r.outcome.Changed = len(r.advanced)
			r.outcome.DueIn(0) // the next round finds what follows
		}
		if !r.behind || err != nil {
			return r.outcome, err
		}
	}
}

func (m *Merger) enabled() bool { return m.cfg.After >= 0 || m.cfg.Objects != nil }

// runRound does a limited amount of work in each of the partitions.
func (m *Merger) runRound(ctx context.Context, partitions []int64, mine func(int64) bool) (r *round, failed error) {
	r = &round{Merger: m, conflicts: map[int64]bool{}}
	if len(partitions) == 0 {
		return r, nil
	}
	passes := passOffload
	if m.cfg.Objects != nil {
		passes++
	}
	states, err := m.db.MergeStates(ctx, partitions, passes)
	if err != nil {
		return r, err
	}
	full := false // the disk is full, so only offloading can proceed
	for i := range states {
		s := &states[i]
		p, wanted := m.planFor(s)
		if !wanted || !mine(s.Partition) {
			continue
		}
		if s.Oldest.After(p.due) {
			r.outcome.DueIn(s.Oldest.Sub(p.due))
			continue
		}
		r.outcome.Waiting = true // in case the pass gets no further
		if p.offload && m.cfg.Objects.BackgroundProblem() != nil || !p.offload && full {
			continue
		}
		if err := r.runPass(ctx, s, p); store.IsDiskReserve(err) {
			full = true
			delete(r.conflicts, s.Partition)
		} else if err != nil {
			failed, r.conflicts[s.Partition] = cmp.Or(failed, err), true
		}
		if dbcall.AlreadyLogged(failed) {
			return r, failed
		}
	}
	return r, cmp.Or(failed, r.finish(ctx))
}
