//go:build long

package deliverymodel_test

import (
	"sync/atomic"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// pausedRetention is a broker's retention that can pause between choosing and deleting.
type pausedRetention struct {
	*maintenance.Retention
	armed           atomic.Bool
	paused, resumed chan struct{}
	done            chan error // nil unless a round is paused
}

func newPausedRetention(t *testing.T, b *enginetest.Broker) *pausedRetention {
	r := &pausedRetention{paused: make(chan struct{}), resumed: make(chan struct{})}
	db := storetest.Intercept(t, b.DB, func(request []byte) bool {
		if enginetest.ChoosesRetention(request) && r.armed.CompareAndSwap(true, false) {
			r.paused <- struct{}{}
			<-r.resumed
		}
		return true
	})
	r.Retention = maintenance.NewRetention(maintenance.RetentionConfig{DB: db, Catalog: b.Catalog, LogCache: b.LogCache, OnCheck: b.Trimmer.Observe})
	return r
}

func (r *pausedRetention) resume() (err error) {
	if r.done != nil {
		r.resumed <- struct{}{}
		err, r.done = <-r.done, nil
	}
	return err
}

func (s *sequence) retain() {
	s.logf("retention")
	s.must(s.broker.Retention.RetainOnce(s.ctx))
	s.checkLogStarts()
}

// exceedRetention lets retention by size delete all messages of the queue, whether or not they are finished.
func (s *sequence) exceedRetention() {
	q := s.queues[s.queueName]
	if q == nil {
		return
	}
	for _, l := range s.leases {
		if l.q == q && l.dependsOnLog(int64(len(l.p.log))) {
			s.expire(l)
		}
	}
	s.logf("all messages of %s expire", q.name)
	s.setOptions(queentype.OptionsPatch{Merge: true, RetentionBytes: new(int64(0))})
	s.must(s.broker.Retention.RetainOnce(s.ctx))
	s.setOptions(queentype.OptionsPatch{Merge: true, RetentionBytes: new(int64(-1))})
	for _, p := range sorted(q.partitions) {
		s.raiseStart(q, p, int64(len(p.log)), "expired")
	}
	s.checkLogStarts()
}

// retainAroundAChange lets retention choose, changes what the groups need, and lets it delete.
func (s *sequence) retainAroundAChange() {
	if q := s.queues[s.queueName]; q == nil || len(q.partitions) == 0 {
		return
	}
	if s.chance(70) {
		patch := queentype.OptionsPatch{Merge: true, DeleteCompleted: new(true)}
		if s.groupName != "" && s.chance(50) {
			patch.WorkerGroups = &[]string{s.groupName}
		}
		s.setOptions(patch)
		s.drain()
	}
	s.logf("retention chooses")
	r := s.retention
	r.armed.Store(true)
	done := make(chan error, 1)
	go func() { done <- r.RetainOnce(s.ctx) }()
	select {
	case <-r.paused:
		r.done = done
	case err := <-done:
		s.t.Fatalf("retention did not pause: %v", err)
	}
	if s.chance(40) {
		s.groupName = pick(s, s.groupNames...)
	}
	s.run(pick(s, func(s *sequence) { s.seekTo("start") }, (*sequence).seek, (*sequence).popAny, (*sequence).deleteGroup, (*sequence).configure))
	s.logf("retention deletes")
	s.must(r.resume())
	s.checkLogStarts()
}

// checkLogStarts checks that retention has deleted only what no group needs.
func (s *sequence) checkLogStarts() {
	for _, q := range sorted(s.queues) {
		for _, p := range sorted(q.partitions) {
			marks, err := s.broker.DB.Marks(s.ctx, []int64{p.id})
			s.must(err)
			start := marks[0].LogStart
			if limit := q.deletableTo(p); start < p.start || start > limit {
				s.t.Fatalf("deleted unread: %s/%s starts at %d, want %d to %d", q.name, p.name, start, p.start, limit)
			}
			if start > p.start {
				s.raiseStart(q, p, start, "expired")
			}
		}
	}
}

// trim deletes the finished jobs behind unfinished ones, and checks that no group needs them. It reports whether it has
// deleted any. The sequence must then end, because only the model of a topic knows gaps in the log.
func (s *sequence) trim() (trimmed bool) {
	s.logf("trimming")
	s.must(s.broker.TrimNow(s.ctx))
	s.checkLogStarts()
	for _, q := range sorted(s.queues) {
		for _, p := range sorted(q.partitions) {
			var missing []int64
			s.must(s.pool.QueryRow(s.ctx, `SELECT ARRAY(SELECT o FROM generate_series($2::bigint, $3::bigint - 1) o
				WHERE NOT EXISTS (SELECT FROM log_segments WHERE partition_id = $1 AND o BETWEEN base_offset AND end_offset))`, p.id, p.start, len(p.log)).Scan(&missing))
			trimmed = trimmed || len(missing) > 0
			for _, offset := range missing {
				if q.firstNeeded(p, offset) <= offset {
					s.t.Fatalf("deleted unread: offset %d of %s/%s", offset, q.name, p.name)
				}
			}
		}
	}
	return trimmed
}
