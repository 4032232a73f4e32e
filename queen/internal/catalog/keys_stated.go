package catalog

import (
	"fmt"
	"slices"
	"time"

	"queenmq/queen/queentype"
)

// KeyHash is a way to choose the partition of a key.
type KeyHash struct {
	Partition func(key []byte, n int) int
	name      string
	settings  string // select it in the common clients
}

var hashes = map[string]*KeyHash{
	queentype.KeyHashMurmur2: {
		PartitionOfKey, queentype.KeyHashMurmur2,
		librdkafkaSetting + " in librdkafka, " + saramaSetting + " in Sarama, " + kafkaGoSetting + " in kafka-go, " + kafkaJSSetting + " in KafkaJS, or the default partitioner in Java and franz-go",
	},
	queentype.KeyHashCRC32: {byCRC32, queentype.KeyHashCRC32, "partitioner=consistent_random in librdkafka, or Balancer: kafka.CRC32Balancer{} in kafka-go"},
	queentype.KeyHashFNV1a: {byFNV1a, queentype.KeyHashFNV1a, "Producer.Partitioner = sarama.NewHashPartitioner in Sarama, Balancer: &kafka.Hash{} in kafka-go, or partitioner=fnv1a_random in librdkafka"},
}

// RequiredHash returns the hash that all writers of a topic must use, or nil.
func RequiredHash(q *queentype.Queue) *KeyHash {
	if !q.Fixed || q.Partitions < 2 {
		return nil
	}
	name := q.Options.KeyHash()
	if name == queentype.KeyHashDefault && q.Options.Order == queentype.OrderKey {
		name = queentype.KeyHashMurmur2
	}
	return hashes[name]
}

// HashForPushes returns the hash by which the broker chooses partitions in a topic.
func HashForPushes(q *queentype.Queue) *KeyHash {
	if h := RequiredHash(q); h != nil {
		return h
	}
	return hashes[queentype.KeyHashMurmur2]
}

// Admits reports whether the hash sends a key to a partition. A client learns of added partitions only at its next
// metadata refresh, and does not route a refused record again, so the former counts hold for that long.
func (h *KeyHash) Admits(r *Routing, key []byte, partition int32) bool {
	sends := func(n int) bool { return h.Partition(key, n) == int(partition) }
	return key == nil || r.Count == 0 || sends(r.Count) || time.Since(r.GrownAt) < growthGrace && slices.ContainsFunc(r.FormerCounts, sends)
}

// RefusePush returns the error for a push that names a partition which the hash does not admit.
func (h *KeyHash) RefusePush(p *Partition) error {
	return h.refuse(p, "omit the partition")
}

// RefuseBatch returns the error for a Kafka batch with a key that the hash does not admit.
func (h *KeyHash) RefuseBatch(p *Partition) error {
	return h.refuse(p, "name no partition in records, and set "+h.settings+". If all writers use another hash, state it with the topic config "+queentype.KeyHashConfig)
}

func (h *KeyHash) refuse(p *Partition, fix string) error {
	return fmt.Errorf("%w: topic %q keeps each key in the partition that %s gives it, which for this key is not %d; %s",
		queentype.ErrInvalidRecord, p.Queue.Name(), h.name, p.Number, fix)
}
