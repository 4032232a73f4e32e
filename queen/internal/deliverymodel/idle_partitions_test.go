//go:build long

package deliverymodel_test

import (
	"fmt"
	"slices"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// deleteIdlePartition empties a partition and lets it become idle. Retention must then delete it, unless
// it has a dead letter.
func (s *sequence) deleteIdlePartition() {
	q := s.queues[s.queueName]
	if q == nil || len(q.partitions) == 0 {
		return
	}
	s.setOptions(queentype.OptionsPatch{Merge: true, DeleteIdlePartitionsSeconds: new(900)})
	p := pick(s, sorted(q.partitions)...)
	for _, l := range s.leases {
		if l.p == p {
			s.expire(l)
		}
	}
	s.endDelays()
	p.start = int64(len(p.log))
	s.must(s.broker.Truncate(s.ctx, []queentype.Truncation{{Partition: enginetest.At(q.name, p.number), Before: p.start}})[0].Err)
	var states []*progress
	for _, g := range sorted(q.groups) {
		states = append(states, q.progressIn(g, p))
		q.progressIn(g, p).cancelReplays(p.start)
		s.sweep(q.progressIn(g, p))
	}
	if slices.ContainsFunc(q.letters, func(l *letter) bool { return l.p == p }) {
		return
	}

	s.logf("%s/%s is idle", q.name, p.name)
	_, err := s.broker.DB.PurgeReplayed(s.ctx, 1000)
	s.must(err)
	s.exec(`UPDATE job_results SET stored_at = stored_at - interval '25 hours' WHERE partition_id = $1`, p.id)
	s.must(s.broker.Receipts.PurgeResults(s.ctx))
	s.exec(`WITH p AS (UPDATE log_partitions SET created_at = created_at - $2::interval WHERE id = $1),
	             t AS (UPDATE log_txns SET created_at = created_at - $2 WHERE partition_id = $1)
	        UPDATE cursors SET committed_at = committed_at - $2, lease_until = lease_until - $2, not_before = not_before - $2 WHERE partition_id = $1`, p.id, "3 hours")
	s.exec(enginetest.LockSharesSQL + fmt.Sprintf(`UPDATE share_progress SET acked_at = acked_at - interval '3 hours' WHERE partition_id = %d`, p.id))
	// A broker's own sweep may still hold a lock of the partition. Retention then leaves it to its next round.
	poll.Until(s.t, "the deletion of the idle partition", func() bool {
		s.must(s.broker.Retention.RetainOnce(s.ctx))
		marks, err := s.broker.DB.Marks(s.ctx, []int64{p.id})
		s.must(err)
		return !marks[0].Found
	})
	delete(q.partitions, p.name)
	q.floor = max(q.floor, len(p.log))
	s.discard(states...)
	s.checkLogStarts()
}
