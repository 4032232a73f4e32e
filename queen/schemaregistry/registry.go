package schemaregistry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

// LookupTimeout limits the requests for one schema and its references.
const LookupTimeout = 5 * time.Second

// errNoRegistry is the error of decoding with a nil Registry.
var errNoRegistry = errors.New("no schema registry is set; use --schema-registry")

// Registry decodes messages with the schemas of one registry. It is safe for concurrent use.
// A nil Registry recognizes the wire format but decodes nothing.
type Registry struct {
	client  *sr.Client
	http    *http.Client
	timeout time.Duration
	cache   cache
	compile func(*sources) (*schema, error)
	// These hold a token for each running compilation, so that the memory of many does not add up.
	compilingSmall, compilingLarge chan struct{}
}

// Decoded is the result of Decode. It is zero for bytes that are not in the wire format.
// Otherwise it has either JSON or Err.
type Decoded struct {
	SchemaID int
	Format   string // Avro, Protobuf or JSON Schema; empty if the schema could not be loaded
	JSON     []byte // on one line
	Err      error  // has no credentials, but may quote a schema
}

// schema is a compiled schema.
type schema struct {
	format    string
	textBytes int // with its references, and at least definitionBytes for each definition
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
	id, payload, err := new(sr.ConfluentHeader).DecodeID(data)
	if err != nil || int32(id) <= 0 { // a small 64-bit integer starts with five zero bytes
		return Decoded{}
	}
	if r == nil {
		return Decoded{SchemaID: id, Err: errNoRegistry}
	}
	s, err := r.schema(ctx, id)
	if err != nil {
		return Decoded{SchemaID: id, Err: err}
	}
	text, err := s.toJSON(payload)
	return Decoded{SchemaID: id, Format: s.format, JSON: text, Err: err}
}

func (s *schema) toJSON(payload []byte) ([]byte, error) {
	if len(payload) > bytesMax {
		return nil, errTooLarge
	}
	var out output
	err := s.decode(&out, payload)
	switch {
	case out.full() || errors.Is(err, errTooLarge):
		return nil, errTooLarge
	case errors.Is(err, errTooDeep):
		return nil, errTooDeep
	case err != nil:
		return nil, fmt.Errorf("the bytes do not match the schema: %.200s", err.Error())
	}
	return out.text, nil
}

// schema returns a schema from the cache or the registry.
func (r *Registry) schema(ctx context.Context, id int) (*schema, error) {
	cached, current, err := r.cache.get(id, time.Now())
	if !current {
		var loaded *schema
		loaded, err = r.loadOnce(ctx, id)
		if loaded != nil {
			return loaded, nil
		}
	}
	if cached != nil { // an expired schema is better than none
		return cached, nil
	}
	return nil, err
}
