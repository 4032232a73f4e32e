//go:build long

package deliverymodel_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"queenmq/queen"
	"queenmq/queen/queentype"
)

func TestKeysAndHoldsFollowTheModel(t *testing.T) {
	t.Parallel()
	for name, kinds := range map[string][]kind{"unordered": {unordered}, "share": {share, share, share, unordered}, "ordered": {ordered, ordered, ordered, unordered}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := openCluster(t, func(*queen.Config) {}, func(*queen.Config) {})
			rapid.Check(t, func(t *rapid.T) {
				s := c.newSequence(t, kinds)
				defer s.cleanUp()
				s.drawChoices(t)
				s.withKeys, s.withControl, s.withIDs, s.withOrders = true, true, s.chance(15), s.chance(15)
				s.withOrders = s.withOrders && !s.withIDs // the model does not forget the ids of a deleted partition
				s.run((*sequence).configureKeys)
				s.setShareOrder(queentype.OrderKey)
				s.runDelivery()
			})
		})
	}
}

// keyOperations are mixed with all others.
var keyOperations = []operation[*sequence]{
	{2, (*sequence).configureKeys},
	{1, func(s *sequence) {
		s.setShareOrder(pick(s, queentype.OrderKey, queentype.OrderKey, queentype.OrderNone))
	}},
	{8, (*sequence).push},
	{8, (*sequence).popAny},
	{6, (*sequence).ackAny},
	{4, (*sequence).exhaustNext},
	{4, (*sequence).replay},
	{1, func(s *sequence) { s.run((*sequence).exhaustNext); s.exceedRetention() }},
	{1, func(s *sequence) { s.run((*sequence).exhaustNext); s.changeAll(queentype.JobHeld) }},
}

// orderFor returns an order for a patch. A queue that stays unordered keeps its order by key.
func (s *sequence) orderFor(unordered bool) *string {
	q := s.queues[s.queueName]
	return new(queentype.OrderOf(unordered, unordered && q != nil && q.options.Order == queentype.OrderKey))
}

func (s *sequence) configureKeys() {
	byKey := pick(s, s.kinds...) != ordered
	patch := queentype.OptionsPatch{
		Merge: true, Order: new(queentype.OrderOf(false, byKey)), HoldFailed: new(s.chance(70)),
		RetryLimit: new(s.rand.IntN(2)), MaxDeliveries: new(pick(s, 0, 0, 2, 3)),
	}
	s.setOptions(patch)
	s.logf("  by key %t, hold %t", byKey, *patch.HoldFailed)
}

// setShareOrder sets queen.order, which has no effect on other kinds of group.
func (s *sequence) setShareOrder(order string) {
	if s.groupName == "" {
		return
	}
	err := s.broker.AlterGroupConfigs(s.ctx, s.groupName, queentype.GroupConfigChange{Set: map[string]string{"queen.order": order}})
	s.logf("queen.order of %q is %s: %v", s.groupName, order, err)
	var changing []*group
	for _, q := range sorted(s.queues) {
		if g := q.groups[s.groupName]; g != nil && g.kind == share && g.order() != order {
			if slices.ContainsFunc(q.progressOf(g), (*progress).begun) {
				s.wantError(err, queentype.ErrGroupType)
				return
			}
			changing = append(changing, g)
		}
	}
	s.must(err)
	s.sharesByKey[s.groupName] = order == queentype.OrderKey
	for _, g := range changing {
		g.byKey = order == queentype.OrderKey
	}
}

// exhaustNext lets the next messages fail or expire a few times in a row.
func (s *sequence) exhaustNext() {
	for range 1 + s.rand.IntN(shareDeliveriesMax+1) {
		before := len(s.leases)
		if s.usualKind() == share && s.groupName != "" {
			s.shareFetch(1)
		} else {
			s.pop(queentype.PopRequest{Queue: s.queueName, Group: s.groupName, Batch: 1, Partitions: 1, Lease: time.Hour})
		}
		if len(s.leases) == before {
			return
		}
		if l := s.leases[before]; s.chance(40) {
			s.expire(l)
		} else {
			s.send(&ackRequest{lease: l, plain: true, acks: l.acksOf(l.open, func(string) queentype.AckStatus { return queentype.AckFailed })})
		}
	}
}

// noticePassed follows a group that has passed messages which wait for their keys. How far it looks ahead is up to the broker.
func (s *sequence) noticePassed(pr *progress) {
	if !pr.g.byKey {
		return
	}
	states, err := s.broker.DB.ShareStates(s.ctx, pr.g.storedName(), []int64{pr.p.id})
	s.must(err)
	if states[0].Version > 0 && states[0].Next > pr.p.start {
		pr.reach(states[0].Next)
	}
}

// wantBlocker fails unless a job names the one that it waits for. A group knows only the keys that it has reached.
func (s *sequence) wantBlocker(pr *progress, j *queentype.Job) {
	s.t.Helper()
	got, want := int64(noTarget), pr.blocker(j.Offset)
	if j.State != queentype.JobWaiting && j.State != queentype.JobRetrying || pr.g.byKey && want >= pr.reached && pr.record(want).replay == nil {
		want = noTarget
	}
	if j.Behind != nil {
		got = j.Behind.Offset
	}
	if got != want {
		s.t.Fatalf("wrong job: offset %d of %s/%s is behind %d, want %d", j.Offset, pr.q.name, pr.p.name, got, want)
	}
}

// endHolds retries or cancels the held jobs of a group, and reports whether it had any.
func (s *sequence) endHolds(q *queue, g *group) (found bool) {
	for _, pr := range q.progressOf(g) {
		for _, o := range pr.unfinished() {
			switch {
			case !pr.record(o).held:
				continue
			case s.chance(50):
				s.retry(pr, o)
			default:
				got, err := s.broker.CancelJob(s.ctx, pr.ref(o))
				s.canceled(pr, o, got, err)
			}
			found = true
		}
	}
	return found
}
