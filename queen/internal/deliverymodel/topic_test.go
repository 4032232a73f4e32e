//go:build long

package deliverymodel_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// topicSequence is a sequence on one Kafka topic. Its logs have markers, aborted records and gaps, which the
// model of delivery lacks. So its groups only read everything, start over or are deleted.
type topicSequence struct {
	*sequence
	q             *queue
	counts        []int // the partition counts that the topic has had
	mirrored      bool
	idempotent    *producer
	transactional []*producer
}

var topicOperations = []operation[*topicSequence]{
	{22, (*topicSequence).produceInTransaction},
	{1, (*topicSequence).contend},
	{11, (*topicSequence).endAny},
	{9, (*topicSequence).producePlain},
	{3, (*topicSequence).resend},
	{14, (*topicSequence).writeNative},
	{5, (*topicSequence).pushByKey},
	{6, (*topicSequence).configureTopic},
	{7, (*topicSequence).passTime},
	{3, (*topicSequence).retainTopic},
	{2, (*topicSequence).purgeTopic},
	{3, (*topicSequence).compact},
	{2, (*topicSequence).addPartition},
	{1, (*topicSequence).pad},
	{6, (*topicSequence).consume},
	{2, (*topicSequence).resetGroup},
}

func runTopic(base *sequence) {
	s := &topicSequence{sequence: base, counts: []int{2}, mirrored: base.chance(50)}
	defer func() {
		for _, pr := range s.openProducers() { // so that no write goes on waiting after a failure
			_, _ = s.broker.EndTxn(s.ctx, queentype.TxnEnd{TxnProducer: pr.txnProducer(), V2: pr.v2})
		}
	}()
	s.createTopic()
	s.t.Repeat(map[string]func(*rapid.T){"step": s.step})
	for _, pr := range s.openProducers() {
		s.endSomehow(pr)
	}
	s.checkLogs()
}

func (s *topicSequence) createTopic() {
	o := queentype.TopicOptions()
	o.RetentionMs = retentionAge.Milliseconds()
	o.DedupWindowSeconds, o.DedupQueueWide, o.DedupUntilCompleted = pick(s.sequence, windows...), s.chance(65), s.chance(30)
	if !s.mirrored || s.chance(70) {
		o.DedupSource = idSource
	}
	if s.chance(35) {
		o.CleanupCompact, o.DirtyRatioMin, o.Configs = true, 0, map[string]string{"segment.bytes": "14"} // spares only the last segment
	}
	s.logf("create %s: window %d, queue scope %t, until completed %t, source %s, compacted %t, mirrored %t",
		s.queueName, o.DedupWindowSeconds, o.DedupQueueWide, o.DedupUntilCompleted, o.DedupSource, o.CleanupCompact, s.mirrored)
	_, err := s.broker.CreateQueue(s.ctx, queentype.NewQueue{Name: s.queueName, Partitions: s.counts[0], Options: o})
	s.must(err)
	// The producers choose partitions at random, which could fit another hash by chance.
	s.exec(`UPDATE queues SET key_placement = '{"hashes": ["murmur2"], "pushed": true}' WHERE name = $1`, s.queueName)
	for _, b := range s.brokers {
		s.must(b.ReloadNamed(s.ctx, s.queueName))
	}
	s.q = s.ensureQueue(s.queueName)
	s.q.options = o
	for n := range s.counts[0] {
		s.noticePartition(s.q, fmt.Sprint(n))
	}
	s.idempotent = &producer{ProducerID: queentype.ProducerID{ID: 1<<40 + int64(s.sequences)}, sequences: map[*partition]int32{}}
	for i := range 3 {
		s.transactional = append(s.transactional, &producer{ProducerID: noProducer, name: fmt.Sprint(s.queueName, i), v2: s.chance(50)})
	}
	if s.mirrored {
		s.must(s.broker.BeginMirror(s.ctx, queentype.MirrorSpec{Topic: s.queueName, Source: mirrorSource, Partitions: s.counts[0]}))
		s.copyRecords()
		s.copyRecords()
	} else if s.chance(60) {
		s.pad()
	}
	s.reloadCatalogs()
}

func (s *topicSequence) step(t *rapid.T) {
	s.drawChoices(t)
	s.now++
	if s.chance(50) {
		s.broker = s.other()
	}
	from := topicOperations
	if s.mirrored {
		from = mirrorOperations
	} else if s.withControl && s.chance(30) {
		from = topicControlOperations
	}
	choose(s.sequence, from)(s)
	s.checkFind(s.q, pick(s.sequence, recurringIDs...))
}

// anyPartition prefers the first partition, so that ids also meet under partition scope.
func (s *topicSequence) anyPartition() *partition {
	return pick(s.sequence, append(sorted(s.q.partitions), s.q.partitions["0"])...)
}

// pad makes the window of the first partition long enough for a dedup cache to load it.
func (s *topicSequence) pad() {
	records := make([]message, 260)
	for i := range records {
		records[i] = message{id: fmt.Sprint("pad", s.now, "-", i), key: "pad", value: "0"}
	}
	s.must(s.produce(s.q, s.q.partitions["0"], records, &producer{ProducerID: noProducer}, nil))
}

func (s *topicSequence) configureTopic() {
	patch := queentype.OptionsPatch{Merge: true, DedupSource: new(idSource)}
	switch s.rand.IntN(3) {
	case 0:
		patch.DedupQueueWide = new(s.chance(60))
	case 1:
		patch.DedupUntilCompleted = new(s.chance(50))
	default:
		patch.DedupWindowSeconds = new(pick(s.sequence, windows...))
	}
	s.setDedupOptions(patch)
}

// holderOf returns the producer for whose transaction a native message must wait, or nil.
func (s *topicSequence) holderOf(m *queentype.Message) *producer {
	holders := s.q.holders(s.q.partitions[m.Partition], string(m.ID), nil, nil)
	for _, pr := range s.transactional {
		if slices.Contains(holders, pr.txn) {
			return pr
		}
	}
	return nil
}

// writeNative mostly leaves out the messages that would have to wait.
func (s *topicSequence) writeNative() {
	via := s.newPath()
	var free, held []queentype.Message
	for _, m := range s.newWrite(s.q, via, slices.Sorted(maps.Keys(s.q.partitions))...) {
		if s.holderOf(&m) == nil {
			free = append(free, m)
		} else {
			held = append(held, m)
		}
	}
	if held != nil && s.chance(40) {
		behind := slices.DeleteFunc(free, func(m queentype.Message) bool { return m.Partition != held[0].Partition })
		s.writeHeld(via, append(held[:1], behind...))
	} else if free != nil {
		s.write(s.q, via, free)
	}
}

// writeHeld writes messages to one partition, of which the first must wait. None may be stored until its holder ends.
func (s *topicSequence) writeHeld(via path, msgs []queentype.Message) {
	s.logf("a write of %s by %s must wait", msgs[0].ID, via)
	before, b, done := s.heldAttempts(), s.broker, make(chan response, 1)
	go func() {
		r := s.submit(b, via, msgs)
		for errors.Is(r.err, queentype.ErrIDHeld) { // a slow machine may outlast the wait
			r = s.submit(b, via, msgs)
		}
		done <- r
	}()
	s.must(poll.Within(2*time.Minute).Retry(s.ctx, func() error {
		if len(done) == 0 && s.heldAttempts() == before {
			return errors.New("the write is neither held nor done")
		}
		return nil
	}))
	if len(done) > 0 {
		s.t.Fatalf("the write did not wait: %+v", <-done)
	}
	s.checkEnds(s.q)
	for s.holderOf(&msgs[0]) != nil {
		s.endSomehow(s.holderOf(&msgs[0]))
	}
	s.written(s.q, via, msgs, <-done)
}

// heldAttempts returns how often the brokers have made an id wait.
func (s *topicSequence) heldAttempts() (n float64) {
	for _, registry := range s.metrics {
		families, err := registry.Gather()
		s.must(err)
		for _, f := range families {
			if f.GetName() == "queen_dedup_held_total" {
				n += f.GetMetric()[0].GetCounter().GetValue()
			}
		}
	}
	return n
}

func (s *topicSequence) addPartition() {
	n := len(s.q.partitions)
	if n == 4 {
		return
	}
	s.logf("add partition %d", n)
	s.must(enginetest.ErrorOf(s.broker.AddPartitions(s.ctx, s.q.name, n+1, false)))
	s.counts = append(s.counts, n+1)
	s.noticePartition(s.q, fmt.Sprint(n))
	s.reloadCatalogs()
}

// pushByKey lets the broker choose the partition. The id also counts where an earlier partition count put its key.
func (s *topicSequence) pushByKey() {
	r := s.newRecords(1)[0]
	m := queentype.Message{Queue: s.q.name, ID: []byte(r.id), Key: []byte(r.id), Value: []byte(r.value)}
	routed := m
	var earlier []place
	for _, n := range slices.Backward(s.counts) {
		p := s.q.partitions[fmt.Sprint(kgo.StickyKeyPartitioner(nil).ForTopic(m.Queue).Partition(&kgo.Record{Key: m.Key}, n))]
		originals := s.q.originals(p, r.id)
		if slices.ContainsFunc(originals, func(at place) bool { return at.holder() != nil }) {
			return
		}
		if routed.Partition == "" {
			routed.Partition = p.name
		} else if p.name != routed.Partition && len(s.q.ownOriginals(p, r.id)) > 0 {
			earlier = append(earlier, originals[0])
		}
	}
	got := s.submit(s.broker, byPush, []queentype.Message{m})
	if earlier == nil {
		s.written(s.q, byPush, []queentype.Message{routed}, got)
		return
	}
	s.logf("push %s by its key", r.id)
	s.wantDuplicate(got.results[0], earlier...)
	s.noticeUnshared(s.q, r.id)
}

// consume lets a group complete everything that it can read.
func (s *topicSequence) consume() {
	name := pick(s.sequence, "ordered", "ordered", "unordered")
	if s.q.groups[name] == nil {
		s.q.addGroup(name, kind(name), -1)
	}
	s.logf("group %s reads everything", name)
	got := map[string][]int64{}
	for more := true; more; {
		batches, err := s.broker.Router.Pop(s.ctx, queentype.PopRequest{
			Queue: s.q.name, Group: name, Ordered: new(name == "ordered"), Batch: 1000, Partitions: len(s.q.partitions), AutoAck: true,
		})
		s.must(err)
		for _, b := range batches {
			for _, m := range b.Messages {
				got[b.Partition] = append(got[b.Partition], m.Offset)
			}
		}
		more = len(batches) > 0
	}
	for _, pr := range s.q.progressOf(s.q.groups[name]) {
		want := slices.DeleteFunc(pr.p.readable(), func(o int64) bool { return pr.record(o).done || pr.g.paused })
		if !slices.Equal(got[pr.p.name], want) {
			s.t.Fatalf("it got the offsets %v of partition %s, want %v", got[pr.p.name], pr.p.name, want)
		}
		if !pr.g.paused {
			pr.from, pr.records = pr.p.lastStable(), map[int64]*record{}
		}
	}
}

// resetGroup moves a group back to the start, or deletes it.
func (s *topicSequence) resetGroup() {
	if len(s.q.groups) == 0 {
		return
	}
	s.groupName = pick(s.sequence, sorted(s.q.groups)...).name
	if s.chance(60) {
		s.seekTo("start")
		return
	}
	s.logf("delete group %s", s.groupName)
	s.must(s.broker.DeleteGroupOffsets(s.ctx, queentype.GroupDeletion{Group: s.groupName, Queue: s.q.name, Force: true}))
	delete(s.q.groups, s.groupName)
}
