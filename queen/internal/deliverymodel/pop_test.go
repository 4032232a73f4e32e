//go:build long

package deliverymodel_test

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// selection is a group and the queue that it pops from. An empty queue is the sequence's namespace.
type selection struct{ group, queue string }

func (s *sequence) subscribe(q *queue, group string, k kind, since int) {
	q.addGroup(group, k, since)
	maps.DeleteFunc(s.waitingSince, func(k selection, _ int) bool { return k == selection{group, q.name} })
}

// usualKind returns the kind that the current group has, or one that it could get.
func (s *sequence) usualKind() kind {
	if s.shareGroups[s.groupName] {
		return share
	}
	if q := s.queues[s.queueName]; q != nil && q.groups[s.groupName] != nil {
		return q.groups[s.groupName].kind
	}
	return pick(s, s.kinds...)
}

func (s *sequence) popAny() {
	k := s.usualKind()
	if s.chance(5) {
		k = pick(s, s.kinds...)
	}
	if k == share && s.groupName != "" {
		s.shareFetch(1 + s.rand.IntN(3))
		return
	}
	s.pop(s.newPop(k))
}

func (s *sequence) newPop(k kind) queentype.PopRequest {
	r := queentype.PopRequest{
		Queue: s.queueName, Group: s.groupName, Batch: pick(s, 1, 2, 2, 3, 200), Partitions: pick(s, 1, 1, 4),
		Lease: time.Hour, FromEnd: s.chance(40), AutoAck: s.chance(10),
	}
	if s.chance(40) {
		r.Ordered = new(k == ordered)
	}
	if s.withKeys && k != ordered && r.Ordered != nil && s.chance(85) {
		r.Ordered, r.Order = nil, queentype.OrderKey
	}
	if s.chance(20) {
		r.Wait = time.Millisecond
	}
	switch s.rand.IntN(8) {
	case 0:
		r.Queue, r.Namespace = "", s.namespace
	case 1:
		r.Partition = pick(s, partitionNames...)
	}
	return r
}

// join applies a pop's effect on the existence of its group. It returns the states that the pop may
// deliver from, or false if the group has another kind. A pop by label that ends early, with messages
// or an error, need not have reached all its queues.
func (s *sequence) join(r *queentype.PopRequest, early bool, err error) (states []*progress, ok bool) {
	queues := slices.DeleteFunc(sorted(s.queues), func(q *queue) bool {
		return q.name != r.Queue && (r.Queue != "" || q.options.Namespace != r.Namespace)
	})
	var asked kind
	if r.Ordered != nil {
		asked = map[bool]kind{true: ordered, false: unordered}[*r.Ordered]
	}
	byKey := r.Order == queentype.OrderKey
	if byKey {
		asked = unordered
	}
	stored := cmp.Or(r.Group, queentype.DefaultGroup)
	reached := func(q *queue) bool {
		return s.exists(`subscriptions, queues WHERE queue_id = id AND deleted_at IS NULL AND group_name = $1 AND name = $2 AND protocol = 'http'`, stored, q.name)
	}
	for _, q := range queues {
		var asStored group
		g := q.groups[r.Group]
		switch {
		case g == nil || !g.unused:
		case r.Queue == "" && early && !reached(q): // a pop that fails for another queue may have converted it
			s.must(s.pool.QueryRow(s.ctx, `SELECT kind, b.key_order FROM subscriptions b, queues WHERE queue_id = id AND deleted_at IS NULL AND group_name = $1 AND name = $2`,
				stored, q.name).Scan(&asStored.kind, &asStored.byKey))
			s.reorder(q, g, asStored.kind, asStored.byKey)
		default:
			k := cmp.Or(asked, q.defaultKind())
			s.reorder(q, g, k, byKey || k == unordered && q.options.Order == queentype.OrderKey)
		}
	}
	conflicts := func(q *queue) bool {
		g := q.groups[r.Group]
		if g == nil && asked == unordered && !byKey && q.options.Order == queentype.OrderKey {
			return true
		}
		return s.shareGroups[r.Group] || g != nil && asked != "" && (g.kind != asked || g.byKey != byKey)
	}
	ok, remembers := !slices.ContainsFunc(queues, conflicts), r.Queue == "" || len(queues) == 0
	if r.Queue == "" && early {
		ok, remembers = ok || err == nil, s.exists(`pending_subscriptions WHERE group_name = $1 AND namespace = $2`, stored, r.Namespace)
		queues = slices.DeleteFunc(queues, func(q *queue) bool { return conflicts(q) || !reached(q) })
	} else if !ok {
		return nil, false
	}
	since, sel := 0, selection{r.Group, r.Queue}
	if r.FromEnd {
		since = s.waitingSince[sel]
		if since == 0 {
			since = s.now
		}
		if remembers {
			s.waitingSince[sel] = since
		}
	}
	for _, q := range queues {
		if q.groups[r.Group] == nil {
			start := 0
			if r.FromEnd {
				start = max(since, q.deletedAt[r.Group])
			}
			s.subscribe(q, r.Group, cmp.Or(asked, q.defaultKind()), start)
			if asked != "" {
				q.groups[r.Group].byKey = byKey
			}
		}
		q.groups[r.Group].unused = false
		for _, pr := range q.progressOf(q.groups[r.Group]) {
			if r.Partition == "" || r.Partition == pr.p.name {
				states = append(states, pr)
			}
		}
	}
	return states, ok
}

func (s *sequence) exists(from string, args ...any) (found bool) {
	s.must(s.pool.QueryRow(s.ctx, storetest.SQL("SELECT EXISTS (SELECT FROM "+from+")"), args...).Scan(&found))
	return found
}

// pop sends a pop and checks its result. It returns the number of messages.
func (s *sequence) pop(r queentype.PopRequest) int {
	sent := r
	if r.Queue != "" && r.Partition == "" && !r.FromEnd && s.now%3 == 0 && !s.ratesEnded {
		sent = listed(r)
	}
	got, err := s.broker.Router.Pop(s.ctx, sent)
	return s.popped(&r, got, err)
}

// listed returns a pop that must have the same effect, because the other queues of its list do not exist.
func listed(r queentype.PopRequest) queentype.PopRequest {
	for _, name := range []string{"never-before", r.Queue, "never-after"} {
		r.Queues = append(r.Queues, queentype.PopQueue{Queue: name, Group: r.Group, Order: r.Order, Batch: r.Batch, Partitions: r.Partitions, Lease: r.Lease})
	}
	r.Queue = ""
	return r
}

func (s *sequence) popped(r *queentype.PopRequest, got []queentype.Popped, err error) (n int) {
	asked := cmp.Or(r.Order, "any kind")
	if r.Ordered != nil {
		asked = map[bool]string{true: "ordered", false: "unordered"}[*r.Ordered]
	}
	s.logf("pop %d for group %q (%s) from %s%s/%s, new %t, wait %v, autoAck %t: %d batches, %v",
		r.Batch, r.Group, asked, r.Queue, r.Namespace, r.Partition, r.FromEnd, r.Wait, r.AutoAck, len(got), err)
	states, ok := s.join(r, len(got) > 0 || err != nil, err)
	if !ok {
		s.wantError(err, queentype.ErrGroupType)
		return 0
	}
	s.must(err)
	for _, pr := range states {
		s.noticeExhausted(pr)
		s.noticePassed(pr)
	}
	for _, batch := range got {
		at := slices.IndexFunc(states, func(pr *progress) bool { return pr.q.name == batch.Queue && pr.p.id == batch.PartitionID })
		if at < 0 {
			s.t.Fatalf("popped from %s/%s, which the pop did not select", batch.Queue, batch.Partition)
		}
		l := s.delivered(states[at], batch.LeaseID, batch.Messages)
		n += len(batch.Messages)
		if r.AutoAck {
			for _, o := range l.open {
				l.finish(o)
			}
			s.leases = s.leases[:len(s.leases)-1]
		}
	}
	if n > r.Batch || len(got) > r.Partitions {
		s.t.Fatalf("popped %d messages from %d partitions, above the limits", n, len(got))
	}
	if n == 0 && r.Wait == 0 { // a waiting pop may learn of another broker's change only later
		s.wantNothingAvailable(states)
	}
	return n
}

func (s *sequence) wantNothingAvailable(states []*progress) {
	for _, pr := range states {
		if offsets := pr.available(); len(offsets) > 0 && !pr.stopped() {
			s.t.Fatalf("missed messages: the offsets %v of %s/%s are available", offsets, pr.q.name, pr.p.name)
		}
	}
}

// noticeExhausted follows an ordered pop that has dead-lettered or held a message after its last delivery.
// The model cannot tell which partitions the pop has tried.
func (s *sequence) noticeExhausted(pr *progress) {
	next := pr.available()
	if pr.g.kind != ordered || len(next) == 0 || !pr.exhausted(pr.record(next[0])) {
		return
	}
	extra := 0
	for _, l := range s.storedLetters(pr.q) {
		if l.Group == pr.g.name && l.Message.PartitionID == pr.p.id && l.Message.Offset == next[0] {
			extra++
		}
	}
	for _, l := range pr.q.letters {
		if l.group == pr.g.name && l.p == pr.p && l.offset == next[0] && !l.hidden {
			extra--
		}
	}
	if extra > 0 || s.exists(`held_jobs() WHERE partition_id = $1 AND group_name = $2 AND record_offset = $3`, pr.p.id, pr.g.storedName(), next[0]) {
		pr.giveUp(next[0])
		for _, l := range s.leases {
			if l.progress == pr {
				l.open = slices.DeleteFunc(l.open, func(o int64) bool { return o == next[0] })
			}
		}
	}
}

// delivered checks a batch and records its lease.
func (s *sequence) delivered(pr *progress, id uuid.UUID, msgs []queentype.StoredMessage) *lease {
	l := &lease{progress: pr, id: id, live: true}
	available := pr.available()
	for i, m := range msgs {
		s.logf("  %s/%s %d: %s, delivery %d", pr.q.name, pr.p.name, m.Offset, m.TransactionID, m.DeliveryCount)
		if !slices.Contains(available, m.Offset) || slices.Contains(l.open, m.Offset) {
			s.t.Fatalf("unexpected message: only the offsets %v are available", available)
		}
		r, want := pr.record(m.Offset), pr.p.log[m.Offset]
		switch {
		case pr.stopped():
			s.t.Fatalf("held message: the group is paused %t, and has reached the limit %q", pr.g.paused, pr.limit())
		case pr.g.kind == ordered && available[i] != m.Offset:
			s.t.Fatalf("out of order: offset %d is next", available[i])
		case pr.g.kind != share && id != uuid.Nil && slices.ContainsFunc(l.open, func(o int64) bool { return pr.p.log[o].id == want.id }):
			s.t.Fatalf("the lease has the id %s twice", want.id)
		case string(m.TransactionID) != want.id || string(m.Value) != want.value:
			s.t.Fatalf("wrong content %s, want %+v", m.Value, want)
		case m.DeliveryCount != r.deliveries+1 || pr.exhausted(r):
			s.t.Fatalf("wrong delivery count: it had %d deliveries, of at most %d", r.deliveries, pr.deliveriesMax())
		}
		r.sent, r.lease, r.deliveries = true, l, r.deliveries+1
		l.consumed = true
		pr.countStart()
		r.last = pr.deliveriesMax() > 0 && r.deliveries >= pr.deliveriesMax()
		if r.last && len(msgs) > 1 && pr.g.kind != ordered || r.last && i == 0 && len(msgs) > 1 {
			s.t.Fatalf("a last delivery is not alone in its batch")
		}
		if final := r.last && len(msgs) == 1 || r.failures >= pr.q.options.RetryLimit; pr.g.kind != share && id != uuid.Nil && m.LastAttempt != final {
			s.t.Fatalf("wrong last attempt %t: it has had %d failures and %d deliveries", m.LastAttempt, r.failures, r.deliveries)
		}
		l.open = append(l.open, m.Offset)
		if r.replay == nil {
			pr.reach(m.Offset + 1)
		}
	}
	l.delivered = slices.Clone(l.open)
	for _, earlier := range s.leases {
		if earlier.progress == pr && pr.g.kind == ordered {
			earlier.overtaken = true
			earlier.open = slices.DeleteFunc(earlier.open, func(o int64) bool { return o <= slices.Max(l.open) })
		}
	}
	s.leases = append(s.leases, l)
	return l
}

// shareFetch fetches from one partition as a new member. It returns the number of records.
func (s *sequence) shareFetch(records int) int {
	q := s.queues[s.queueName]
	if q == nil || len(q.partitions) == 0 {
		return 0
	}
	return s.shareFetchFrom(q, pick(s, sorted(q.partitions)...), records)
}

func (s *sequence) shareFetchFrom(q *queue, p *partition, records int) int {
	member := uuid.New()
	result, err := s.broker.ShareFetch(s.ctx, queentype.ShareFetchRequest{
		Consumer:   queentype.ShareConsumer{Group: s.groupName, Member: member.String(), Session: member},
		Partitions: []queentype.PartitionRef{enginetest.At(q.name, p.number)}, MaxRecords: records, RecordLimit: true, MaxBytes: 1 << 20,
	})
	s.must(err)
	got := result.Partitions[0]
	s.logf("share fetch %d for group %q from %s/%s: %v %v", records, s.groupName, q.name, p.name, got.Acquired, got.Err)
	if !s.shareGroups[s.groupName] && slices.ContainsFunc(sorted(s.queues), func(q *queue) bool { return q.groups[s.groupName] != nil }) {
		s.wantError(got.Err, queentype.ErrGroupType)
		return 0
	}
	s.must(got.Err)
	s.shareGroups[s.groupName] = true
	if q.groups[s.groupName] == nil {
		q.addGroup(s.groupName, share, s.shareStart(q))
		byKey, stated := s.sharesByKey[s.groupName]
		q.groups[s.groupName].byKey = byKey || !stated && q.options.Order == queentype.OrderKey
	}
	pr := q.progressIn(q.groups[s.groupName], p)
	s.noticePassed(pr)
	var msgs []queentype.StoredMessage
	for _, a := range got.Acquired {
		for o := a.First; o <= a.Last; o++ { // package share tests the batches
			msgs = append(msgs, queentype.StoredMessage{Offset: o, DeliveryCount: a.DeliveryCount, TransactionID: []byte(p.log[o].id), Value: []byte(p.log[o].value)})
		}
	}
	if len(msgs) == 0 {
		s.wantNothingAvailable([]*progress{pr})
		return 0
	}
	s.delivered(pr, member, msgs)
	_, err = s.pool.Exec(s.ctx, `UPDATE share_ranges SET due_at = now() + interval '1 hour' WHERE member = $1 AND state = 'acquired'`, member.String())
	s.must(err) // the default of 30 s could end on a slow machine
	return len(msgs)
}

// drain completes everything that the group can get from the queue.
func (s *sequence) drain() {
	q, k := s.queues[s.queueName], s.usualKind()
	if q == nil {
		return
	}
	next := func() int {
		return s.pop(queentype.PopRequest{Queue: q.name, Group: s.groupName, Batch: 200, Partitions: 1, Lease: time.Hour})
	}
	if k == share && s.groupName != "" {
		next = func() int {
			for _, p := range sorted(q.partitions) {
				if n := s.shareFetchFrom(q, p, 200); n > 0 {
					return n
				}
			}
			return 0
		}
	}
	for next() > 0 {
		l := s.leases[len(s.leases)-1]
		s.send(&ackRequest{lease: l, plain: true, acks: l.acksOf(l.open, func(string) queentype.AckStatus { return queentype.AckCompleted })})
	}
}
