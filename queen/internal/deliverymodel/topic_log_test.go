//go:build long

package deliverymodel_test

import (
	"slices"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// No multiple of timeStep is within 15 minutes of a limit, so the real time of a sequence does not matter.
const (
	timeStep     = 45 * time.Minute
	retentionAge = 2 * time.Hour
)

var windows = []int{3600, 3600, 9000}

// passTime makes the messages and their ids older. Kafka transactions do not time out.
func (s *topicSequence) passTime() {
	passed := pick(s.sequence, timeStep, 2*timeStep)
	s.logf("%v pass", passed)
	for _, p := range sorted(s.q.partitions) {
		s.exec(`WITH s AS (UPDATE log_segments SET created_at = created_at - $2::interval WHERE partition_id = $1),
		             t AS (UPDATE log_txns SET created_at = created_at - $2 WHERE partition_id = $1)
		        UPDATE dedup_index SET stored_at = stored_at - $2 WHERE partition_id = $1`, p.id, passed)
		for o := range p.log {
			p.log[o].age += passed
		}
	}
	if !s.mirrored && s.chance(30) {
		s.pad()
	}
}

// retainTopic follows what retention deletes, and checks that it spares the ids in the window.
func (s *topicSequence) retainTopic() {
	s.must(s.broker.Retention.RetainOnce(s.ctx))
	for _, p := range sorted(s.q.partitions) {
		from := p.idsFrom
		s.must(s.pool.QueryRow(s.ctx, `SELECT start_offset, txns_start FROM log_partitions WHERE id = $1`, p.id).Scan(&p.start, &p.idsFrom))
		s.logf("retention keeps the messages of partition %s from %d, and its ids from %d", p.name, p.start, p.idsFrom)
		if slices.ContainsFunc(p.log[from:p.idsFrom], func(m message) bool { return m.id != "" && m.age < s.q.window() }) {
			s.t.Fatalf("retention has deleted ids in the window")
		}
	}
	for _, id := range recurringIDs {
		if at, ok := s.q.shared[id]; ok && at.message().age >= s.q.window() {
			s.noticeUnshared(s.q, id)
		}
	}
}

func (s *topicSequence) purgeTopic() {
	p := s.anyPartition()
	p.start = max(p.start, p.lastStable()-s.rand.Int64N(3))
	s.logf("purge partition %s below %d", p.name, p.start)
	s.must(s.broker.Truncate(s.ctx, []queentype.Truncation{{Partition: enginetest.At(s.q.name, p.number), Before: p.start}})[0].Err)
}

// compact follows what compaction removes. Each such message must have a committed successor with its key.
func (s *topicSequence) compact() {
	if !s.q.options.CleanupCompact {
		return
	}
	s.logf("compaction")
	s.must(s.broker.Compactor.CompactOnce(s.ctx, enginetest.AnyPartition))
	for _, p := range sorted(s.q.partitions) {
		for _, b := range s.all {
			b.LogCache.Invalidate(p.id) // another broker may serve the removed messages for a while
		}
		left, offsets := s.read(p), p.readable()
		for i, o := range offsets {
			replaced := slices.ContainsFunc(offsets[i+1:], func(later int64) bool { return p.log[later].key == p.log[o].key })
			p.log[o].compacted = replaced && !slices.ContainsFunc(left, func(m queentype.StoredMessage) bool { return m.Offset == o })
		}
	}
	s.checkLogs()
}

// read returns the committed messages of a partition.
func (s *topicSequence) read(p *partition) (all []queentype.StoredMessage) {
	for from := p.start; ; from = all[len(all)-1].Offset + 1 {
		got, err := s.broker.Fetch(s.ctx, queentype.FetchRequest{Items: []queentype.FetchItem{{Queue: s.q.name, Partition: p.name, Offset: from, MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
		s.must(err)
		s.must(got[0].Err)
		if len(got[0].Messages) == 0 {
			return all
		}
		all = append(all, got[0].Messages...)
	}
}

// checkLogs compares every committed message with the model.
func (s *topicSequence) checkLogs() {
	for _, p := range sorted(s.q.partitions) {
		got, want := s.read(p), p.readable()
		for i, m := range got {
			if i == len(want) || m.Offset != want[i] || string(m.Value) != p.log[m.Offset].value {
				s.t.Fatalf("partition %s has %s at offset %d, want the offsets %v", p.name, m.Value, m.Offset, want[i:])
			}
		}
		if len(got) < len(want) {
			s.t.Fatalf("partition %s lacks the offsets %v", p.name, want[len(got):])
		}
	}
}
