// Package format is the contract between the schema registry and its formats. The packages avro, protobuf and
// jsonschema each have a function Parse(Input) (Schema, error). They are pure: they use no file, network or clock.
//
// [SplitFrame] reads the schema id that Confluent's serializers put before a key or a value, or in a header.
package format

import (
	"crypto/sha256"
	"fmt"

	"github.com/google/uuid"
)

// Input is a schema with all that it refers to. Its size is within BytesMax and ReferencesMax.
type Input struct {
	Text string
	// References holds the direct and indirect references, each after those that it refers to. A text can occur
	// under several names. A name occurs twice if two versions of it are reached, and the later entry is then the nearer one.
	References []Reference
	// Accepted is set for a schema that this or another registry has already accepted. Parse then tolerates
	// mistakes that leave its records readable, such as an invalid default. It always does so in References.
	Accepted bool
}

// Reference is a schema that another one uses.
type Reference struct {
	Name string // the name of an Avro type, the path of a Protobuf import, or the URL in a $ref
	Text string
}

// Schema is a parsed schema. It is used by one goroutine.
type Schema interface {
	// Text returns the text to store and serve. Parsing it again gives the same Canonical.
	Text() string
	// Canonical returns bytes that are equal for all spellings of a schema, and differ between schemas.
	// Their hash is stored, so they must not change between releases.
	Canonical() []byte
	// Reads reports to check each reason why this schema cannot read all data of writer, which has the same format.
	Reads(writer Schema, check *Check)
}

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
