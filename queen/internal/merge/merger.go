// Package merge combines small segments and moves old segments to the object store. Create a
// [Merger] with [New] and start [Merger.Run].
//
// Readers see no change: batches, offsets, message ids and creation times stay the same. Each
// replacement is one SQL call that does nothing if the segments have changed, so the merger
// needs no coordination with other brokers, compaction or retention.
package merge

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/queen/internal/objectstore"
	"queenmq/store"
)

// Config holds the dependencies and settings of a Merger.
type Config struct {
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
	cfg               Config
	db                *store.DB
	merged, offloaded prometheus.Counter

	after  int64 // the last partition of the previous round
	behind bool  // a partition of this cycle has more work
}

// New returns a Merger. It starts no goroutines.
func New(cfg Config) *Merger {
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(cfg.Registry).NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	return &Merger{
		cfg: cfg, db: cfg.DB,
		merged:    counter("queen_merged_segments_total", "Segment rows removed by merging."),
		offloaded: counter("queen_offloaded_segments_total", "Segments moved from PostgreSQL to the object store."),
	}
}

// Run works on the partitions that mine accepts until ctx ends.
func (m *Merger) Run(ctx context.Context, mine func(partition int64) bool) {
	failed := dbcall.ErrorLogger(m.cfg.Log, "segment merging")
	for delay.Sleep(ctx, m.cfg.Every); ctx.Err() == nil; delay.Sleep(ctx, m.cfg.Every) {
		if err := m.MergeOnce(ctx, mine); err != nil && ctx.Err() == nil {
			failed(err)
		}
	}
}

// MergeOnce runs rounds while there is a backlog. It must not run concurrently with itself.
func (m *Merger) MergeOnce(ctx context.Context, mine func(partition int64) bool) error {
	if m.db.FeatureLevel() < store.FeatureObjects || m.cfg.After < 0 && m.cfg.Objects == nil {
		return nil
	}
	return dbcall.RepeatStep(ctx, func() (bool, error) { return m.runRound(ctx, mine) })
}

// runRound does a limited amount of work in each of the next partitions.
func (m *Merger) runRound(ctx context.Context, mine func(int64) bool) (more bool, failed error) {
	passes := passOffload
	if m.cfg.Objects != nil {
		passes++
	}
	states, err := m.db.MergeStates(ctx, m.after, partitionsMax, passes)
	if err != nil {
		return false, err
	}
	r := round{Merger: m, conflicts: map[int64]bool{}}
	full := false // the disk is full, so only offloading can proceed
	for i := range states {
		s := &states[i]
		m.after = s.Partition
		if p, due := m.planFor(s); due && mine(s.Partition) && (p.offload || !full) {
			if err := r.runPass(ctx, s, p); store.IsDiskReserve(err) {
				full = true
				delete(r.conflicts, s.Partition)
			} else if err != nil {
				failed, r.conflicts[s.Partition] = cmp.Or(failed, err), true
			}
		}
		if dbcall.AlreadyLogged(failed) {
			return false, failed
		}
	}
	failed = cmp.Or(failed, r.finish(ctx))
	if len(states) < partitionsMax*passes {
		more, m.after, m.behind = m.behind, 0, false
		return more, failed
	}
	return m.behind || len(r.advanced) > 0, failed
}
