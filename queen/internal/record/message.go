package record

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/zeebo/xxh3"

	"queenmq/queen/budget"
	"queenmq/queen/queentype"
)

// HeadersSize returns the bytes that headers are charged.
func HeadersSize(headers []queentype.Header) int {
	n := len(headers) * queentype.HeaderOverhead
	for i := range headers {
		n += len(headers[i].Key) + len(headers[i].Value)
	}
	return n
}

// ValidateMessage checks names, id and the number of headers.
func ValidateMessage(m *queentype.Message) error {
	if err := validateNames(m); err != nil {
		return err
	}
	return cmp.Or(queentype.ValidateID(m.ID), Admit(Admission{}, MessageFacts{Headers: len(m.Headers)}))
}

func validateNames(m *queentype.Message) error {
	if err := queentype.ValidateName("queue", m.Queue); err != nil {
		return err
	}
	if m.Partition != "" {
		if err := queentype.ValidateName("partition", m.Partition); err != nil {
			return err
		}
	}
	return nil
}

// MessageSize returns the bytes that a message's id, key, value and headers are charged.
func MessageSize(m *queentype.StoredMessage) int {
	return len(m.TransactionID) + len(m.Key) + len(m.Value) + HeadersSize(m.Headers)
}

// CloneMessage returns a deep copy, which does not keep the message's segment in memory.
func CloneMessage(m queentype.StoredMessage) queentype.StoredMessage {
	m.TransactionID, m.Key, m.Value = bytes.Clone(m.TransactionID), bytes.Clone(m.Key), bytes.Clone(m.Value)
	m.Headers = slices.Clone(m.Headers)
	for i := range m.Headers {
		m.Headers[i].Value = bytes.Clone(m.Headers[i].Value)
	}
	return m
}

// EncodedSize is Size with the escapes that a message's texts need in JSON.
func EncodedSize(m *queentype.StoredMessage) int {
	n := budget.TextSize(m.TransactionID) + budget.TextSize(m.Key) + len(m.Value)
	for i := range m.Headers {
		n += queentype.HeaderOverhead + budget.TextSize(m.Headers[i].Key) + budget.TextSize(m.Headers[i].Value)
	}
	return n
}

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
