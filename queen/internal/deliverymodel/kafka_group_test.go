package deliverymodel_test

import (
	"maps"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
)

// kafkaGroup is the Kafka consumer group of a queue with named partitions.
type kafkaGroup struct {
	beganWith map[string]*partition
	offsets   map[*partition]int64
}

// stepKafkaGroup lets the Kafka group join or commit, or deletes it, and then checks where it would read.
func (s *sequence) stepKafkaGroup() {
	q, name := s.queues[s.queueName], s.namespace+"-kafka"
	if q == nil {
		return
	}
	had := q.kafka != nil
	if !had {
		q.kafka = &kafkaGroup{beganWith: maps.Clone(q.partitions), offsets: map[*partition]int64{}}
	}
	switch {
	case had && s.chance(20):
		s.logf("delete the Kafka group in %s", q.name)
		s.must(s.broker.DeleteGroupOffsets(s.ctx, queen.GroupDeletion{Group: name, Queue: q.name}))
		q.kafka = nil
	case len(q.partitions) == 0 || s.chance(40):
		s.logf("a Kafka consumer begins to read %s", q.name)
		s.must(s.broker.SubscribeKafkaGroup(s.ctx, name, []queen.QueueRef{{Name: q.name}}))
	default:
		p := pick(s, sorted(q.partitions)...)
		q.kafka.offsets[p] = pick(s, p.start, int64(len(p.log)))
		s.logf("the Kafka group commits %d in %s/%s", q.kafka.offsets[p], q.name, p.name)
		got, err := s.broker.CommitOffsets(s.ctx, name, queen.Fence{}, []queen.Cursor{{Partition: enginetest.At(q.name, p.number), Offset: q.kafka.offsets[p], Epoch: -1}})
		s.must(err)
		s.must(got[0].Err)
		s.retain()
	}
	for _, p := range sorted(q.partitions) {
		got, err := s.other().FetchOffsets(s.ctx, name, []queen.PartitionRef{enginetest.At(q.name, p.number)})
		s.must(err)
		s.must(got[0].Err)
		if want := q.kafka.offset(p); got[0].Offset != want {
			s.t.Fatalf("the Kafka group is at %d in %s/%s, want %d", got[0].Offset, q.name, p.name, want)
		}
	}
}

// offset returns where the group reads a partition, or -1 if its auto.offset.reset decides.
func (g *kafkaGroup) offset(p *partition) int64 {
	if g == nil {
		return -1
	}
	if offset, ok := g.offsets[p]; ok {
		return offset
	}
	if g.beganWith[p.name] == p {
		return -1
	}
	return p.start
}

func (g *kafkaGroup) hasCommitted(p *partition) bool {
	_, ok := g.offsets[p]
	return ok
}
