package logcache

import "queenmq/queen/internal/segment"

const SpillBytesMin = spillBytesMin

// SegmentCount returns the number of a partition's segments on disk.
func (s *disk) SegmentCount(partition int64) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.runs[partition])
}

func (s *disk) SetBytesMin(n int64) { s.bytesMin = n }

func (s *disk) SetFreeMin(n uint64) { s.freeMin.Store(n) }

func (s *disk) Offer(partition int64, dbEpoch int32, seg *segment.Segment) {
	s.offer(partition, dbEpoch, seg)
}
