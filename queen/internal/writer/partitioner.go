package writer

import (
	"encoding/binary"
	"slices"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
)

// keyPartition is where Kafka's clients send a record with this key: murmur2
// of the key, its sign bit cleared, modulo the number of partitions
// (org.apache.kafka.clients.producer.internals.BuiltInPartitioner).
func keyPartition(key []byte, n int) int {
	return int(murmur2(key)&0x7fffffff) % n
}

// idPartition hashes an id to a partition, so that a retry reaches the same partition.
func idPartition(h dedup.Hash, n int) int {
	return int(binary.BigEndian.Uint64(h[:8]) % uint64(n))
}

// murmur2 is Austin Appleby's MurmurHash2 with the seed Kafka uses.
func murmur2(b []byte) uint32 {
	const m, r = 0x5bd1e995, 24
	h := uint32(0x9747b28c) ^ uint32(len(b))
	for len(b) >= 4 {
		k := binary.LittleEndian.Uint32(b) * m
		k = (k ^ k>>r) * m
		h = h*m ^ k
		b = b[4:]
	}
	switch len(b) {
	case 3:
		h ^= uint32(b[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(b[1]) << 8
		fallthrough
	case 1:
		h = (h ^ uint32(b[0])) * m
	}
	h = (h ^ h>>13) * m
	return h ^ h>>15
}

// hashedPartition chooses among n partitions by key as Kafka clients do, or else by id.
func (it *pushItem) hashedPartition(n int) int32 {
	if it.msg.Key != nil {
		return int32(keyPartition(it.msg.Key, n))
	}
	return int32(idPartition(it.hash, n))
}

// KeyPartitions returns the distinct partitions that a topic's present and former counts give a key.
func KeyPartitions(q *catalog.Queue, key []byte) (parts []*catalog.Partition) {
	r := q.Routing.Load()
	if r.Count == 0 {
		return nil
	}
	for _, n := range append([]int{r.Count}, r.FormerCounts...) {
		if p := q.Partition(int32(keyPartition(key, n))); !slices.Contains(parts, p) {
			parts = append(parts, p)
		}
	}
	return parts
}
