package writer

import (
	"encoding/binary"
	"slices"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
)

// idPartition hashes an id to a partition, so that a retry reaches the same partition.
func idPartition(h dedup.Hash, n int) int {
	return int(binary.BigEndian.Uint64(h[:8]) % uint64(n))
}

// hashedPartition chooses among n partitions by key as Kafka clients do, or else by id.
func (it *pushItem) hashedPartition(keys *catalog.KeyHash, n int) int32 {
	if it.msg.Key != nil {
		return int32(keys.Partition(it.msg.Key, n))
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
		if p := q.Partition(int32(catalog.HashForPushes(q.Desc.Load()).Partition(key, n))); !slices.Contains(parts, p) {
			parts = append(parts, p)
		}
	}
	return parts
}
