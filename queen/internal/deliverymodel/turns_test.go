//go:build long

package deliverymodel_test

import (
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// takeTurns has one worker work on a backlog in several partitions, at one broker, which sometimes forgets
// its ready sets. A partition with work must be served before any other is served twice.
func (s *sequence) takeTurns() {
	q := s.queues[s.queueName]
	if q == nil || s.shareGroups[s.groupName] {
		s.push()
		return
	}
	r := queentype.PopRequest{Queue: q.name, Group: s.groupName, Batch: pick(s, 1, 2, 3), Partitions: pick(s, 1, 2, 4), Lease: time.Hour}
	s.drain() // after its last pop, the broker knows what the other one has done
	g := q.groups[s.groupName]
	s.pushBacklog(q)
	overtaken := map[*progress][]*progress{} // by the partitions that were served while it waited
	for range 10 {
		if s.chance(15) {
			s.logf("drop the ready sets")
			s.broker.ReadySet.DropUnused()
		}
		waiting := slices.DeleteFunc(q.progressOf(g), func(pr *progress) bool { return len(pr.available()) == 0 })
		before := len(s.leases)
		s.pop(r)
		leases := slices.Clone(s.leases[before:])
		for _, l := range leases {
			delete(overtaken, l.progress)
			waiting = slices.DeleteFunc(waiting, func(pr *progress) bool { return pr == l.progress || len(pr.available()) == 0 })
		}
		for _, l := range leases {
			for _, pr := range waiting {
				if slices.Contains(overtaken[pr], l.progress) {
					s.t.Fatalf("unfair: %s was served twice while %s had work", l.p.name, pr.p.name)
				}
				overtaken[pr] = append(overtaken[pr], l.progress)
			}
			status := pick(s, queentype.AckCompleted, queentype.AckRetry)
			s.send(&ackRequest{lease: l, plain: true, acks: l.acksOf(l.open, func(string) queentype.AckStatus { return status })})
		}
	}
}

// pushBacklog writes a few messages to each of three partitions, in any order.
func (s *sequence) pushBacklog(q *queue) {
	for _, n := range s.rand.Perm(3) {
		msgs := make([]queentype.Message, 1+s.rand.IntN(8))
		for i := range msgs {
			msgs[i] = enginetest.Msg(q.name, "abc"[n:n+1], fmt.Sprintf("t%d-%d-%d", s.now, n, i), "1")
		}
		for i, got := range s.broker.Router.Push(s.ctx, msgs) {
			s.stored(&msgs[i], got)
		}
	}
}
