package format

import (
	"crypto/sha256"
	"fmt"

	"github.com/google/uuid"
)

// LastHeader returns the value of the last header with a name, or nil.
func LastHeader[H ~header](headers []H, name string) (value []byte) {
	for _, h := range headers {
		if header(h).Key == name {
			value = header(h).Value
		}
	}
	return value
}

type header = struct {
	Key   string
	Value []byte
}

// Resolved is a schema that has been read with its references.
type Resolved struct {
	Input
	Type  string // as in Confluent's API
	Bytes int    // of all texts
	// Hash identifies the content. An id or a GUID does not, because an import may reuse a deleted one.
	Hash uuid.UUID
}

// NewResolved computes the size and the hash of a schema.
func NewResolved(schemaType string, in Input) *Resolved {
	s, hash := &Resolved{Input: in, Type: schemaType}, sha256.New()
	for _, part := range append([]Reference{{Name: schemaType, Text: in.Text}}, in.References...) {
		fmt.Fprintf(hash, "%q %d %s", part.Name, len(part.Text), part.Text)
		s.Bytes += len(part.Text)
	}
	s.Hash = uuid.UUID(hash.Sum(nil))
	return s
}
