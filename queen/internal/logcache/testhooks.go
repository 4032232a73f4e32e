// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package logcache

const SpillBytesMin = spillBytesMin

// SegmentCount returns the number of a partition's segments on disk.
func (s *disk) SegmentCount(partition int64) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.runs[partition])
}

func (s *disk) SetBytesMin(n int64) { s.bytesMin = n }
