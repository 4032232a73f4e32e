package schemaregistry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"queenmq/queen/internal/registry/format"
)

// LookupTimeout limits the requests for one schema and its references.
const LookupTimeout = 5 * time.Second

// errNoRegistry is the error of decoding with a nil Registry.
var errNoRegistry = errors.New("no schema registry is set; use --decode or --schema-registry")

// Registry decodes messages with the schemas of one registry. It is safe for concurrent use.
// A nil Registry recognizes the wire format but decodes nothing.
type Registry struct {
	client  *sr.Client
	http    *http.Client
	advice  advice
	timeout time.Duration
	cache   cache
	compile func(*sources) (*schema, error)
	// These hold a token for each running compilation, so that the memory of many does not add up.
	compilingSmall, compilingLarge chan struct{}
}

// Decoded is the result of Decode. It is zero for bytes that are not in the wire format.
// Otherwise it has either JSON or Err.
type Decoded struct {
	SchemaID   int
	SchemaGUID string // replaces SchemaID if a header names the schema by its GUID
	Format     string // Avro, Protobuf or JSON Schema; empty if the schema could not be loaded
	JSON       []byte // on one line
	Replaced   bool   // JSON has U+FFFD in place of a part of a string that is not valid Unicode
	Err        error  // has no credentials, but may quote a schema

	// Fields includes each field that the schema has at its top level and that JSON omits.
	Fields []string
	// Connect is set for Avro from Kafka Connect.
	Connect *ConnectType
}

// SchemaName names the schema in a message.
func (d Decoded) SchemaName() string {
	switch {
	case d.SchemaGUID != "":
		return "schema GUID " + d.SchemaGUID
	case d.SchemaID != 0:
		return "schema id " + strconv.Itoa(d.SchemaID)
	}
	return "an unknown schema"
}

// SchemaMissing reports whether Err is about the schema and not the bytes, which a later call may then decode.
func (d Decoded) SchemaMissing() bool {
	return d.Format == "" && (d.SchemaID != 0 || d.SchemaGUID != "")
}

// schema is a compiled schema.
type schema struct {
	format    string
	indexed   bool // its payloads start with message indexes
	textBytes int  // with its references, and at least definitionBytes for each definition
	// decode writes the bytes after the schema id as JSON.
	decode func(out *output, payload []byte) error
}

// Close closes the connections to the registry.
func (r *Registry) Close() {
	if r != nil {
		r.http.CloseIdleConnections()
	}
}

// Decode decodes a key or a value. Its own requests to the registry take at most LookupTimeout.
// Once ctx has ended, it still decodes with the schemas that are cached.
//
// The wire format is a zero byte and a 32-bit schema id, so other binary data can look like it.
// That data usually gets an Err.
func (r *Registry) Decode(ctx context.Context, data []byte) Decoded {
	return r.DecodeWithHeader(ctx, nil, data)
}

// DecodeWithHeader is Decode for a record that may name its schemas in headers. header is the value of
// the last header __key_schema_id for a key, or __value_schema_id for a value. It is nil if there is none.
// Nil data is not decoded, but empty data is.
func (r *Registry) DecodeWithHeader(ctx context.Context, header, data []byte) Decoded {
	return r.DecodeWithSchema(ctx, nil, header, data)
}

// DecodeWithSchema is DecodeWithHeader with a schema that the caller has looked up. If it is nil, the registry is asked.
func (r *Registry) DecodeWithSchema(ctx context.Context, given *format.Resolved, header, data []byte) Decoded {
	frame, err := format.SplitFrame(header, data)
	if frame.ID == (format.SchemaID{}) {
		return Decoded{Err: err}
	}
	d := Decoded{SchemaID: frame.ID.Number}
	if d.SchemaID == 0 {
		d.SchemaGUID = frame.ID.GUID.String()
	}
	var out output
	d.Format, out, d.Err = r.decode(ctx, frame, given)
	d.JSON, d.Replaced, d.Fields, d.Connect = out.text, out.replaced, out.fields, out.connect
	return d
}

func (r *Registry) decode(ctx context.Context, frame format.Frame, given *format.Resolved) (format string, out output, _ error) {
	if r == nil {
		return "", out, errNoRegistry
	}
	s, err := r.schema(ctx, frame.ID, given)
	if err != nil {
		return "", out, err
	}
	if s.indexed && frame.Indexes != nil && len(frame.Payload) <= bytesMax {
		frame.Payload = slices.Concat(frame.Indexes, frame.Payload)
	}
	out, err = s.toJSON(frame.Payload)
	return s.format, out, err
}

func (s *schema) toJSON(payload []byte) (output, error) {
	if len(payload) > bytesMax {
		return output{}, errTooLarge
	}
	out := output{text: make([]byte, 0, min(2*len(payload)+64, 4096))}
	err := s.decode(&out, payload)
	switch {
	case out.full() || errors.Is(err, errTooLarge):
		return output{}, errTooLarge
	case errors.Is(err, errTooDeep):
		return output{}, errTooDeep
	case err != nil:
		return output{}, fmt.Errorf("the bytes do not match the schema: %.200s", err.Error())
	}
	return out, nil
}

// HasSubject reports whether a subject has a version with a schema id. It asks the registry each time.
func (r *Registry) HasSubject(ctx context.Context, id int, subject string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	subjects, err := r.client.SubjectsByID(sr.WithParams(ctx, sr.ShowDeleted), id)
	if err != nil {
		return false, r.explain(err, "the subjects of this schema")
	}
	return slices.Contains(subjects, subject), nil
}

// schema returns a schema from the cache or the registry.
func (r *Registry) schema(ctx context.Context, id format.SchemaID, given *format.Resolved) (*schema, error) {
	if given != nil {
		id = format.SchemaID{GUID: given.Hash}
	}
	cached, current, err := r.cache.get(id, time.Now())
	if !current {
		var loaded *schema
		loaded, err = r.loadOnce(ctx, id, given)
		if loaded != nil {
			return loaded, nil
		}
	}
	if cached != nil { // an expired schema is better than none
		return cached, nil
	}
	return nil, err
}
