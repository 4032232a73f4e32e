//go:build long

package deliverymodel_test

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"queenmq/dedup"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

const (
	idSource = "header:id"
	// smallCacheBytes holds the ids of about one short partition.
	smallCacheBytes = 1 << 10
)

var recurringIDs = []string{"x", "y", "z"}

func TestIDsFollowTheModel(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*sequence){"jobs": runJobs, "topic": runTopic} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := openCluster(t, func(*queen.Config) {}, func(c *queen.Config) { c.DedupCacheOff = true },
				func(c *queen.Config) { c.DedupCacheBytesMax = smallCacheBytes })
			rapid.Check(t, func(t *rapid.T) {
				s := c.newSequence(t, []kind{ordered, ordered, unordered, share})
				defer s.cleanUp()
				s.drawChoices(t)
				order := s.rand.Perm(len(c.all))
				c.brokers = [2]*enginetest.Broker{c.all[order[0]], c.all[order[1]]}
				s.broker = c.brokers[0]
				t.Logf("the caches of A and B are %s and %s", cacheNames[order[0]], cacheNames[order[1]])
				run(s)
			})
			// A broker leaves most short partitions to SQL, so a run could miss the cache unnoticed.
			on, small := c.all[0].DedupCache.Stats(), c.all[2].DedupCache.Stats()
			t.Logf("the caches answered %v and %v", on.Answers, small.Answers)
			if on.Answers[dedup.Vouched] == 0 || on.Answers[dedup.Suspect] == 0 || small.Evictions+small.Overflows == 0 {
				t.Errorf("the sequences did not exercise the caches: %+v and %+v", on, small)
			}
		})
	}
}

var cacheNames = []string{"on", "off", "too small"}

// runJobs runs the operations of delivery with ids that recur.
func runJobs(s *sequence) {
	s.withIDs = true
	s.t.Repeat(map[string]func(*rapid.T){"step": s.step})
}

// jobOperations are mixed with the operations of delivery.
var jobOperations = []operation[*sequence]{
	{10, (*sequence).writeJobs},
	{8, (*sequence).ackAny},
	{3, (*sequence).configureJobs},
	{3, (*sequence).replayRecurring},
}

// replayRecurring lets ids die several times, and then replays dead letters between further writes.
func (s *sequence) replayRecurring() {
	for range 3 {
		s.run((*sequence).writeJobs)
		before := len(s.leases)
		s.run((*sequence).popAny)
		if len(s.leases) > before && s.leases[before].g.kind != share {
			l := s.leases[before]
			s.send(&ackRequest{lease: l, acks: l.acksOf(l.open, func(string) queentype.AckStatus { return queentype.AckDead })})
		}
	}
	for range 3 {
		s.run((*sequence).replay)
	}
	s.run((*sequence).writeJobs)
}

// configureJobs changes one dedup option, or creates the queue with all of them.
func (s *sequence) configureJobs() {
	patch, created, n := queentype.OptionsPatch{Merge: true}, s.queues[s.queueName] == nil, s.rand.IntN(5)
	if created {
		patch.Order = s.orderFor(pick(s, s.kinds...) == unordered)
	}
	if s.chance(30) {
		patch.WorkerGroups = new(pick(s, []string{}, []string{s.groupName}, s.groupNames[:2]))
	}
	if created || n < 2 {
		patch.DedupQueueWide = new(s.chance(60))
	}
	if created || n == 2 || n == 3 {
		patch.DedupUntilCompleted = new(s.chance(80))
	}
	if created || n == 4 || s.queues[s.queueName].window() == 0 {
		patch.DedupWindowSeconds, patch.DedupSource = new(3600), new(idSource)
		if !created && s.chance(25) {
			patch.DedupWindowSeconds, patch.DedupSource = new(0), new("none")
		}
	}
	s.setDedupOptions(patch)
}

func (s *sequence) setDedupOptions(patch queentype.OptionsPatch) {
	s.setOptions(patch)
	o := s.queues[s.queueName].options
	s.logf("  queue scope %t, until completed %t, source %s", o.DedupQueueWide, o.DedupUntilCompleted, o.DedupSource)
}

// writeJobs writes recurring ids on any path.
func (s *sequence) writeJobs() {
	if s.queues[s.queueName] == nil {
		s.configureJobs()
	}
	q := s.queues[s.queueName]
	if p := q.partitions[pick(s, "a", "b")]; p != nil && q.options.DedupSource == idSource && s.chance(25) {
		// A dropped record would leave an offset without a message, which the model of delivery lacks.
		s.must(s.produce(q, p, s.newRecords(1), &producer{ProducerID: noProducer}, nil))
		return
	}
	via := s.newPath()
	s.write(q, via, s.newWrite(q, via, "a", "b"))
}

// checkFind compares the result of FindID with the model.
func (s *sequence) checkFind(q *queue, id string) {
	found, err := s.broker.FindID(s.ctx, queentype.IDQuery{Queue: q.name, ID: []byte(id)})
	s.must(err)
	slices.SortStableFunc(found.Matches, func(a, b queentype.IDMatch) int { return cmp.Compare(a.Partition, b.Partition) })
	var got []match
	for _, m := range found.Matches {
		got = append(got, match{place{q.partitions[m.Partition], m.Offset}.String(), m.Stored, m.InTransaction, !m.DeduplicatedUntil.IsZero(), m.QueueWide})
	}
	if want := q.find(id); !slices.Equal(got, want) || !found.Complete {
		s.t.Fatalf("wrong matches for %s in %s: %+v, complete %t, want %+v", id, q.name, got, found.Complete, want)
	}
}

// noticeUnshared follows the loss of an id's queue scope. Once its shared copy has stopped counting, even a
// write of the id that stores nothing may take the copy's place, and retention may delete that place. If a seek
// or a longer window then makes the copy count again, it does so only in its own partition.
func (s *sequence) noticeUnshared(q *queue, id string) {
	if at, ok := q.shared[id]; ok && !q.counts(at) &&
		!s.exists(`dedup_index WHERE hash = $1 AND partition_id = $2 AND record_offset = $3`, [16]byte(dedup.Of([]byte(id))), at.p.id, at.offset) {
		delete(q.shared, id)
	}
}
