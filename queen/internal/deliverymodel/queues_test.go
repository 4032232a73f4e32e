//go:build long

package deliverymodel_test

import (
	"bytes"
	"fmt"
	"slices"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

var partitionNames = []string{"a", "a", "a", "b"}

func (s *sequence) ensureQueue(name string) *queue {
	if s.queues[name] == nil {
		s.queues[name] = &queue{
			name: name, options: queentype.DefaultOptions(),
			partitions: map[string]*partition{}, groups: map[string]*group{}, deletedAt: map[string]int{}, shared: map[string]place{},
			runs: map[groupJob]*run{},
		}
		// The default delays would end in real time. The acks of the model set their own.
		s.exec(`UPDATE queues SET retry_delay_ms = 0, retry_backoff = 0 WHERE name = $1`, name)
	}
	return s.queues[name]
}

func (s *sequence) newMessages(n int) []queentype.Message {
	msgs, partition := make([]queentype.Message, n), pick(s, partitionNames...)
	for i := range msgs {
		value := fmt.Sprint(s.now*10 + i)
		id := pick(s, "x", "x", "y", "m"+value)
		if q := s.queues[s.queueName]; (q == nil || q.options.DedupWindowSeconds > 0) && s.chance(70) {
			id = "m" + value
		}
		msgs[i] = enginetest.Msg(s.queueName, partition, id, value)
		if s.withKeys && s.chance(90) {
			msgs[i].Key = []byte(pick(s, "k", "k", "k", "l", "l", "m"))
		}
	}
	return msgs
}

func (s *sequence) push() {
	if s.withIDs {
		s.writeJobs()
		return
	}
	if s.queues[s.queueName] == nil && s.chance(60) {
		s.configure()
	}
	for msgs := s.newMessages(1 + s.rand.IntN(4)); len(msgs) > 0; {
		n := 1 // a request stores an id only once, even without a window
		for n < len(msgs) && !slices.ContainsFunc(msgs[:n], func(m queentype.Message) bool { return bytes.Equal(m.ID, msgs[n].ID) }) {
			n++
		}
		for i, got := range s.broker.Router.Push(s.ctx, msgs[:n]) {
			s.stored(&msgs[i], got)
		}
		msgs = msgs[n:]
	}
}

func (s *sequence) configure() {
	patch := queentype.OptionsPatch{Merge: true}
	if s.queues[s.queueName] == nil {
		patch.DedupWindowSeconds = new(pick(s, 0, 0, 3600))
		patch.Order = s.orderFor(pick(s, s.kinds...) == unordered)
	}
	if s.chance(60) {
		patch.Namespace = &s.namespace
	}
	if s.chance(50) {
		patch.DeleteCompleted = new(s.chance(80))
	}
	switch s.rand.IntN(8) {
	case 0:
		patch.RetentionGroups = new(pick(s, []string{}, []string{s.groupName}, s.groupNames[:2]))
	case 1:
		patch.MaxDeliveries = new(s.rand.IntN(4))
	case 2:
		patch.RetryLimit = new(s.rand.IntN(3))
	case 3:
		patch.CumulativeAck = new(s.chance(60))
	case 4:
		patch.Order = s.orderFor(pick(s, s.kinds...) == unordered)
	}
	s.setOptions(patch)
}

func (s *sequence) setOptions(patch queentype.OptionsPatch) {
	patch.Converting = true // groups keep their order until a step converts them
	got, err := s.broker.Configure(s.ctx, s.queueName, patch)
	s.must(err)
	o := got.Queue.Options
	s.ensureQueue(s.queueName).options = o
	s.logf("configure %s: window %d, unordered %t, deleteCompleted %t, retentionGroups %q, workerGroups %q, maxDeliveries %d, retryLimit %d, cumulative %t, namespace %q",
		s.queueName, o.DedupWindowSeconds, o.Order != queentype.OrderPartition, o.DeleteCompleted, o.RetentionGroups, o.WorkerGroups, o.MaxDeliveries, o.RetryLimit, o.CumulativeAck, o.Namespace)
	s.reloadCatalogs()
}

// reloadCatalogs tells the other brokers of a change that they would notice at their next poll.
func (s *sequence) reloadCatalogs() {
	for _, b := range s.all {
		if b != s.broker {
			s.must(b.Catalog.ReloadNamed(s.ctx, s.queueName))
		}
	}
}

// deleteQueue deletes the queue, and mostly creates it again at the same broker.
func (s *sequence) deleteQueue() {
	q := s.queues[s.queueName]
	if q == nil {
		return
	}
	s.logf("delete queue %s", q.name)
	_, err := s.broker.DeleteQueue(s.ctx, queentype.QueueRef{Name: q.name})
	s.must(err)
	delete(s.queues, q.name)
	for _, g := range q.groups {
		s.discard(q.progressOf(g)...)
	}
	if s.chance(70) {
		s.push()
	}
}

func (s *sequence) purge() {
	q := s.queues[s.queueName]
	if q == nil || len(q.partitions) == 0 {
		return
	}
	p := pick(s, sorted(q.partitions)...)
	before := pick(s, int64(len(p.log)), s.rand.Int64N(int64(len(p.log))+1))
	for _, l := range s.leases {
		if l.p == p && l.dependsOnLog(before) {
			s.expire(l)
		}
	}
	s.logf("purge %s/%s below %d", q.name, p.name, before)
	got := s.broker.Truncate(s.ctx, []queentype.Truncation{{Partition: enginetest.At(q.name, p.number), Before: before}})[0]
	s.must(got.Err)
	s.raiseStart(q, p, before, "purged")
	if got.LogStart != p.start {
		s.t.Fatalf("the log starts at %d, want %d", got.LogStart, p.start)
	}
	for _, g := range sorted(q.groups) {
		q.progressIn(g, p).cancelReplays(before)
	}
}

// raiseStart applies the deletion of the messages below an offset.
func (s *sequence) raiseStart(q *queue, p *partition, start int64, outcome string) {
	var overtaken []*progress
	for _, g := range sorted(q.groups) {
		pr := q.progressIn(g, p)
		if slices.ContainsFunc(pr.inLog(), func(o int64) bool { return o < start }) {
			overtaken = append(overtaken, pr)
		}
		pr.remove(start, outcome)
		s.sweep(pr)
	}
	p.start = max(p.start, start)
	for _, pr := range overtaken {
		pr.endLoneDelay()
	}
}

// dependsOnLog reports whether the manual leaves open what the lease's acks do after a purge: it
// holds an id that only the log can tell from another copy.
func (l *lease) dependsOnLog(before int64) bool {
	return slices.ContainsFunc(l.open, func(o int64) bool { return o < before && l.p.copies(l.p.log[o].id) > 1 })
}

func (p *partition) copies(id string) (n int) {
	for _, m := range p.log {
		if m.id == id {
			n++
		}
	}
	return n
}

func (s *sequence) replay() {
	q := s.queues[s.queueName]
	if q == nil {
		return
	}
	stored := slices.DeleteFunc(s.storedLetters(q), func(l queentype.DeadLetter) bool { return l.Lost })
	if len(stored) == 0 {
		return
	}
	l := pick(s, stored...)
	p, offset := q.partitions[l.Message.Partition], l.Message.Offset
	got, err := s.broker.ReplayDeadLetters(s.ctx, queentype.DeadQuery{Queue: q.name, IDs: []int64{l.ID}})
	s.must(err)
	s.logf("replay %s/%s %d of group %q: %v", q.name, p.name, offset, l.Group, got[0].Err)
	same := func(other *letter) bool { return other.p == p && other.offset == offset && !other.hidden }
	g := q.groups[l.Group]
	dead := place{p, offset}
	conflicts := g != nil && q.uniqueJobs() && q.replayConflicts(g, dead)
	switch {
	case conflicts || g == nil:
		s.wantError(got[0].Err, queentype.ErrPolicy)
	case slices.Contains(q.progressIn(g, p).unfinished(), offset) || q.progressIn(g, p).record(offset).lease != nil:
		s.wantError(got[0].Err, queentype.ErrPolicy)
	default:
		s.must(got[0].Err)
		older := slices.DeleteFunc(stored, func(other queentype.DeadLetter) bool {
			return other.ID >= l.ID || other.Group != l.Group || other.Message.PartitionID != p.id || other.Message.Offset != offset
		})
		replayed := slices.DeleteFunc(slices.Clone(q.letters), func(other *letter) bool { return !same(other) || other.group != g.name })[len(older)]
		replayed.hidden = true
		q.progressIn(g, p).records[offset] = &record{replay: replayed}
		q.noteReplay(g, dead)
		if s.chance(25) {
			s.purge()
		}
	}
}
