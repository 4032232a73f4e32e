//go:build long

package deliverymodel_test

import (
	"maps"
	"slices"
	"strings"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// kafkaGroup is the Kafka consumer group of a queue with named partitions.
type kafkaGroup struct {
	beganWith map[string]*partition
	offsets   map[*partition]int64
	starts    map[*partition]int64 // it has run no lower offset
}

const kafkaGroupSuffix = "-kafka"

func (s *sequence) kafkaGroupName() string { return s.namespace + kafkaGroupSuffix }

func isKafkaGroup(name string) bool { return strings.HasSuffix(name, kafkaGroupSuffix) }

// becomeWorker starts a group that has committed at its offsets, or at the end of the older partitions where it has none.
func (g *kafkaGroup) becomeWorker(q *queue) {
	if g == nil || !slices.ContainsFunc(sorted(q.partitions), g.hasCommitted) {
		return
	}
	for _, p := range q.partitions {
		end := int64(len(p.log))
		if _, known := g.starts[p]; known || p.start == end || g.beganWith[p.name] != p {
			continue
		}
		if g.hasCommitted(p) {
			g.starts[p] = g.offsets[p]
		} else {
			g.offsets[p], g.starts[p] = p.start, end
		}
	}
}

// stepKafkaGroup lets the Kafka group join or commit, or deletes it, and then checks where it would read.
func (s *sequence) stepKafkaGroup() {
	q, name := s.queues[s.queueName], s.kafkaGroupName()
	if q == nil {
		return
	}
	had := q.kafka != nil
	if !had {
		q.kafka = &kafkaGroup{beganWith: maps.Clone(q.partitions), offsets: map[*partition]int64{}, starts: map[*partition]int64{}}
	}
	switch {
	case had && s.chance(20):
		s.logf("delete the Kafka group in %s", q.name)
		s.must(s.broker.DeleteGroupOffsets(s.ctx, queentype.GroupDeletion{Group: name, Queue: q.name}))
		q.kafka = nil
	case len(q.partitions) == 0 || s.chance(40):
		s.logf("a Kafka consumer begins to read %s", q.name)
		s.must(s.broker.SubscribeKafkaGroup(s.ctx, name, []queentype.QueueRef{{Name: q.name}}))
	default:
		p := pick(s, sorted(q.partitions)...)
		offset := pick(s, p.start, int64(len(p.log)))
		if offset < q.kafka.offsets[p] && offset < q.kafka.starts[p] {
			q.kafka.starts[p] = offset
		}
		q.kafka.offsets[p] = offset
		s.logf("the Kafka group commits %d in %s/%s", q.kafka.offsets[p], q.name, p.name)
		got, err := s.broker.CommitOffsets(s.ctx, name, store.Fence{}, []queentype.Cursor{{Partition: enginetest.At(q.name, p.number), Offset: q.kafka.offsets[p], Epoch: -1}})
		s.must(err)
		s.must(got[0].Err)
		s.retain()
	}
	for _, p := range sorted(q.partitions) {
		got, err := s.other().FetchOffsets(s.ctx, name, []queentype.PartitionRef{enginetest.At(q.name, p.number)})
		s.must(err)
		s.must(got[0].Err)
		if want := q.kafkaOffset(p); got[0].Offset != want {
			s.t.Fatalf("the Kafka group is at %d in %s/%s, want %d", got[0].Offset, q.name, p.name, want)
		}
	}
}

// kafkaOffset returns where the Kafka group reads a partition, or -1 if its auto.offset.reset decides.
func (q *queue) kafkaOffset(p *partition) int64 {
	g := q.kafka
	switch {
	case g != nil && g.hasCommitted(p):
		return g.offsets[p]
	case g != nil && g.beganWith[p.name] != p, slices.ContainsFunc(q.options.WorkerGroups, isKafkaGroup):
		return p.start
	}
	return -1
}

func (g *kafkaGroup) hasCommitted(p *partition) bool {
	_, ok := g.offsets[p]
	return ok
}
