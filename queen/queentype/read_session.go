package queentype

// ReadSession lets successive reads leave out the partitions that an earlier one found at their high
// watermark. Call Changed before each read, and add those partitions again. A read that waits returns
// ErrReadAgain when any partition of the session may have changed.
//
// The zero value is ready to use. It is not safe for concurrent use.
type ReadSession struct {
	// State belongs to the reader. It is nil before the first read.
	State interface {
		Changed() (partitions []PartitionRef, all bool)
		Close()
	}
}

// Changed returns the partitions that may have changed since the last call. If all is true, the next read
// must have every partition.
func (s *ReadSession) Changed() (partitions []PartitionRef, all bool) {
	if s.State == nil {
		return nil, true
	}
	partitions, all = s.State.Changed()
	if all {
		s.Reset()
	}
	return partitions, all
}

// Reset forgets all partitions.
func (s *ReadSession) Reset() {
	if s.State != nil {
		s.State.Close()
		s.State = nil
	}
}
