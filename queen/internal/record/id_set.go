package record

import "github.com/zeebo/xxh3"

// IDSet finds the first repeated id of a batch. It stores hashes, because a collision only ends the batch early.
// The zero value is empty.
type IDSet struct{ keys map[uint64]int64 }

// Add adds an id, and reports false if the set already has it. An id may repeat with the same key, unless that is 0.
func (s *IDSet) Add(id []byte, key int64) bool {
	hash := xxh3.Hash(id)
	if earlier, found := s.keys[hash]; found {
		return key != 0 && key == earlier
	}
	if s.keys == nil {
		s.keys = map[uint64]int64{}
	}
	s.keys[hash] = key
	return true
}
