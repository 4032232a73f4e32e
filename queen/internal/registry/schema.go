package registry

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"
)

// The values of Schema.Type.
const (
	Avro       = "AVRO"
	Protobuf   = "PROTOBUF"
	JSONSchema = "JSON"
)

// Latest stands for the newest version of a subject.
const Latest = -1

const (
	subjectBytesMax  = 1000     // as for the resource of an ACL
	metadataBytesMax = 64 << 10 // the JSON of a schema's metadata and rules
)

// Schema is what an id stands for. Its JSON is Confluent's.
type Schema struct {
	Type       string      `json:"schemaType,omitempty"` // empty means Avro, but only in a request
	Text       string      `json:"schema"`
	References []Reference `json:"references,omitempty"`
	Metadata   *Metadata   `json:"metadata,omitempty"`
	// RuleSet is for serializers. The registry runs no rules.
	RuleSet map[string]any `json:"ruleSet,omitempty"`
}

// Reference gives a version of a subject the name under which a schema uses it.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Metadata holds a user's annotations of a schema.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"`
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"`
}

func (m *Metadata) property(key string) string {
	if m == nil {
		return ""
	}
	return m.Properties[key]
}

// orNil returns nil for empty metadata.
func (m *Metadata) orNil() *Metadata {
	if m == nil || len(m.Tags)+len(m.Properties)+len(m.Sensitive) == 0 {
		return nil
	}
	return m
}

// Entry names a version of a subject.
type Entry struct {
	Subject string `json:"subject,omitempty"`
	Number  int32  `json:"version,omitempty" db:"version"`
	ID      int32  `json:"id,omitempty"`
	Deleted bool   `json:"deleted,omitempty"` // soft-deleted
}

// Version is a version of a subject with its schema.
type Version struct {
	Entry
	GUID string `json:"guid,omitempty"`
	Schema

	fingerprint uuid.UUID
	numbered    bool // see document
	// otherForms is set by match if the producer needs a form of this version that is not stored. It counts the stored ones.
	otherForms int
	// misread is set with otherForms if some consumer would take that producer's records of this version for another message.
	misread bool
}

// document is the stored form of a schema.
type document struct {
	Schema
	// Numbered is set if only producers with the right message indexes have been given the id. Release 0.6.0
	// and other registries also gave ids to the others.
	Numbered bool `json:"numbered,omitempty"`
}

// SubjectName checks a name that a client has sent, and removes the prefix of the default context.
func SubjectName(name string) (string, error) {
	name = strings.TrimPrefix(name, ":.:")
	switch {
	case strings.HasPrefix(name, ":.") || strings.HasPrefix(name, ":*:"):
		return "", Refuse(CodeInvalidSubject, "the subject %.200q names a context, and contexts are not supported; remove its prefix", name)
	case name == "" || len(name) > subjectBytesMax || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return "", Refuse(CodeInvalidSubject, "the subject %.200q must be 1 to %d bytes of UTF-8, without control characters", name, subjectBytesMax)
	case name == "." || name == ".." || name == "__GLOBAL":
		return "", Refuse(CodeInvalidSubject, "the subject %q is reserved; choose another name", name)
	}
	return name, nil
}
