//go:build long

package deliverymodel_test

import (
	"slices"

	"queenmq/queen/queentype"
)

// topicControlOperations are mixed with the operations on a topic.
var topicControlOperations = []operation[*topicSequence]{
	{10, (*topicSequence).cancelInTopic},
	{6, (*topicSequence).consume},
	{2, (*topicSequence).pauseInTopic},
	{2, (*topicSequence).limitLeases},
}

// cancelInTopic cancels one of the last offsets. Markers, aborted records and compacted ones are no jobs.
func (s *topicSequence) cancelInTopic() {
	p := s.anyPartition()
	if len(s.q.groups) == 0 || p.lastStable() == p.start {
		return
	}
	pr := s.q.progressIn(pick(s.sequence, sorted(s.q.groups)...), p)
	offset := max(p.start, p.lastStable()-1-s.rand.Int64N(6))
	got, err := s.broker.CancelJob(s.ctx, queentype.JobRef{Queue: s.q.name, Group: pr.g.name, Partition: p.name, Offset: &offset})
	if !slices.Contains(p.readable(), offset) {
		s.logf("cancel offset %d of partition %s, which has no message", offset, p.name)
		s.wantError(err, queentype.ErrUnresolvable)
		return
	}
	got.Job.ID = []byte(p.log[offset].id) // the model lacks the ids that the broker generates
	s.canceled(pr, offset, got, err)
}

func (s *topicSequence) pauseInTopic() {
	if len(s.q.groups) > 0 {
		g := pick(s.sequence, sorted(s.q.groups)...)
		s.setPaused(s.q, g, !g.paused && s.chance(60))
	}
}
