package queentype

import "queenmq/queen/internal/private"

// ReadSession lets successive reads leave out the partitions that an earlier one found at their high
// watermark. Call Changed before each read, and add those partitions again. A read that waits returns
// ErrReadAgain when any partition of the session may have changed.
//
// The zero value is ready to use. It is not safe for concurrent use.
type ReadSession struct {
	readSessionState //nolint:unused // reached through package private
}

// Changed returns the partitions that may have changed since the last call. If all is true, the next read
// must have every partition.
func (s *ReadSession) Changed() (partitions []PartitionRef, all bool) {
	current, ok := private.ReadSessionOf(s).Current.(interface{ Changed() ([]PartitionRef, bool) })
	if !ok {
		return nil, true
	}
	partitions, all = current.Changed()
	if all {
		s.Reset()
	}
	return partitions, all
}

// Reset forgets all partitions.
func (s *ReadSession) Reset() {
	if state := private.ReadSessionOf(s); state.Current != nil {
		state.Current.Close()
		state.Current = nil
	}
}

type readSessionState = private.Field[private.ReadSession] //nolint:unused // reached through package private
