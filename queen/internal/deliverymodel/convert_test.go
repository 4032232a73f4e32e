//go:build long

package deliverymodel_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"queenmq/queen"
	"queenmq/queen/queentype"
)

func TestConversionsFollowTheModel(t *testing.T) {
	t.Parallel()
	c := openCluster(t, func(*queen.Config) {}, func(*queen.Config) {})
	rapid.Check(t, func(t *rapid.T) {
		s := c.newSequence(t, []kind{ordered, ordered, unordered})
		defer s.cleanUp()
		s.drawChoices(t)
		s.withKeys, s.withControl, s.withConversions, s.withIDs = true, true, true, s.chance(30)
		s.run((*sequence).configureKeys)
		s.runDelivery()
	})
}

// convert gives the queue an order, and converts the group, before and after its leases expire.
func (s *sequence) convert() {
	if s.chance(50) {
		s.run((*sequence).push)
		s.run((*sequence).popAny)
	}
	q := s.queues[s.queueName]
	if q == nil || q.groups[s.groupName] == nil {
		return
	}
	g, order := q.groups[s.groupName], pick(s, queentype.OrderKey, queentype.OrderKey, queentype.OrderNone, queentype.OrderPartition)
	s.setOptions(queentype.OptionsPatch{Merge: true, Order: &order})
	lateAcks := slices.ContainsFunc(s.leases, func(l *lease) bool { return l.g == g && !l.live && len(l.open) > 0 }) // see TestConvertingAGroup
	if !lateAcks && s.chance(50) {
		s.convertTo(q, g, order)
		s.convertWithPause(q, g, order)
	}
	for _, l := range slices.Clone(s.leases) {
		if l.g == g {
			s.expire(l)
		}
	}
	s.convertTo(q, g, order)
}

// convertWithPause asks the broker to pause a group that has running jobs, and often lets an operator pause it too.
// The model has only the operator's pause, because the next conversion must end the other.
func (s *sequence) convertWithPause(q *queue, g *group, order string) {
	if g.kind == share || g.order() == order || !slices.ContainsFunc(q.progressOf(g), (*progress).leased) {
		return
	}
	_, err := s.broker.ConvertGroup(s.ctx, g.name, q.name, queentype.Conversion{Pause: true})
	s.wantError(err, queentype.ErrGroupNotEmpty)
	page, err := s.other().Jobs(s.ctx, queentype.JobQuery{Queue: q.name, Group: g.name, State: queentype.JobRunning})
	if err != nil || !page.Paused {
		s.t.Fatalf("the conversion has not paused the group: %v", err)
	}
	if s.chance(40) {
		s.setPaused(q, g, true)
	}
}

func (s *sequence) convertTo(q *queue, g *group, order string) {
	changed, err := s.broker.ConvertGroup(s.ctx, g.name, q.name, queentype.Conversion{})
	s.logf("convert group %q in %s from %s to %s: %t %v", g.name, q.name, g.order(), order, changed, err)
	k := q.defaultKind()
	_, ownOrder := s.sharesByKey[g.name]
	if g.kind == share { // it cannot keep the order of a partition
		k, order = share, queentype.OrderOf(true, order == queentype.OrderKey)
	}
	switch states := q.progressOf(g); {
	case g.kind == share && ownOrder && g.order() != order:
		s.wantError(err, queentype.ErrGroupType)
	case g.order() != order && slices.ContainsFunc(states, (*progress).leased):
		s.wantError(err, queentype.ErrGroupNotEmpty)
	case g.order() != order && order == queentype.OrderPartition && slices.ContainsFunc(states, (*progress).begun):
		s.wantError(err, queentype.ErrInvalidRequest)
	case err != nil || changed != (g.order() != order):
		s.t.Fatalf("wrong result")
	case changed:
		s.reorder(q, g, k, order == queentype.OrderKey)
	}
}

// reorder gives a group without running jobs an order.
func (s *sequence) reorder(q *queue, g *group, k kind, byKey bool) {
	if g.kind == k && g.byKey == byKey {
		return
	}
	for _, pr := range q.progressOf(g) {
		if g.kind == ordered {
			pr.leaveOrder()
		}
	}
	s.leases = slices.DeleteFunc(s.leases, func(l *lease) bool { return l.g == g })
	g.kind, g.byKey = k, byKey
}

// leaveOrder gives the delay of an ordered partition to the jobs that were returned.
func (pr *progress) leaveOrder() {
	for _, o := range pr.unfinished() {
		if r := pr.record(o); pr.exhausted(r) && !r.held && (r.replay != nil || o == pr.inLog()[0]) {
			pr.giveUp(o)
		}
		if pr.replayed(o) {
			pr.record(o).last = false
		}
	}
	left, reached := pr.inLog(), int64(len(pr.p.log))
	if len(left) > 0 {
		reached = left[0]
	}
	for _, o := range left {
		r, state := pr.record(o), pr.job(o).State
		r.delayed = pr.paused && (state == queentype.JobRetrying || r.sent)
		r.everDelayed, r.last = r.delayed || state != queentype.JobWaiting, false
		if r.everDelayed || r.sent {
			reached = o + 1
		}
	}
	for o, r := range pr.records { // the group passes them as it does canceled jobs
		r.canceled = r.done && o >= reached
	}
	pr.paused, pr.reached = false, 0
	pr.reach(reached)
}
