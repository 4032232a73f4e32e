package console

import (
	"context"
	"errors"
	"net/http"

	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/schemaregistry"
)

// Limits on what one request reads from the built-in registry to decode messages.
const (
	// Binary data can look like any number of ids. After this many failures, only the topic's own ids are looked up.
	failedLookupsMax = 2 * pageSize
	schemasReadMax   = 2000 // including references
	schemaBytesMax   = 8 * format.BytesMax
)

const otherRegistryAdvice = "if the producer uses another registry, start the broker with --schema-registry URL, or copy its schemas with queen schema import"

var (
	errUnknownSchema = errors.New("the built-in registry does not have this schema; " + otherRegistryAdvice)
	errTooManyIDs    = errors.New("these messages have too many different schema ids, or binary data that looks like them; choose a partition or a later start")
)

// schemaLookups holds the schemas that one request has read as its user. Requests share only compiled
// schemas, by content, so each sees the current schemas and permissions.
type schemaLookups struct {
	results             map[format.SchemaID]schemaLookup
	failed, read, bytes int
	topicIDs            map[int]bool // nil until it is needed
	outage              error        // stands for every id, so that PostgreSQL is waited for only once
}

type schemaLookup struct {
	schema *format.Resolved
	link   string
	err    error // for the user
}

// lookUpSchema reads a schema at most once for a request.
func (r *request) lookUpSchema(ctx context.Context, id format.SchemaID) schemaLookup {
	l := &r.lookups
	if found, ok := l.results[id]; ok {
		return found
	}
	if l.outage != nil {
		return schemaLookup{err: l.outage}
	}
	ctx, cancel := context.WithTimeout(ctx, schemaregistry.LookupTimeout)
	defer cancel()
	if l.failed == failedLookupsMax && l.topicIDs == nil {
		l.topicIDs = r.topicSchemaIDs(ctx)
	}
	// Other data is not mistaken for a GUID, because only a header can hold one.
	unlikely := l.topicIDs != nil && id.Number != 0 && !l.topicIDs[id.Number]
	if unlikely || l.read >= schemasReadMax || l.bytes >= schemaBytesMax {
		return schemaLookup{err: errTooManyIDs}
	}
	found, err := r.readSchema(ctx, id)
	if err != nil {
		l.failed++
		status, text := r.explain(err)
		found.err = errors.New(text)
		if status == http.StatusNotFound {
			found.err = errUnknownSchema
		} else if status >= http.StatusInternalServerError {
			l.outage = found.err
		}
	}
	if l.results == nil {
		l.results = map[format.SchemaID]schemaLookup{}
	}
	l.results[id] = found
	return found
}

// readSchema reads a schema with its references, and counts them toward the limits.
func (r *request) readSchema(ctx context.Context, id format.SchemaID) (found schemaLookup, _ error) {
	schemas, number := r.schemas(), int32(id.Number)
	r.lookups.read++
	if number == 0 {
		numbers, err := schemas.IDs(ctx, id.GUID)
		if err != nil {
			return found, err
		}
		number = numbers[0]
	}
	v, err := schemas.SchemaByID(ctx, number)
	if err != nil {
		return found, err
	}
	var in format.Input
	if v.Type != registry.JSONSchema { // JSON is decoded without its schema
		in, err = schemas.Input(ctx, v.Schema)
	}
	if err != nil {
		r.lookups.read += format.ReferencesMax // it may have read that many
		return found, err
	}
	found.schema, found.link = format.NewResolved(v.Type, in), link("/schemas/id", "schema", number, "topic", r.Get("topic"))
	r.lookups.read += len(in.References)
	r.lookups.bytes += max(found.schema.Bytes, len(v.Text))
	return found, nil
}

// topicSchemaIDs returns the ids in the key and value subjects of the page's topic.
func (r *request) topicSchemaIDs(ctx context.Context) map[int]bool {
	ids := map[int]bool{}
	for _, suffix := range []string{"-key", "-value"} {
		if subject, err := registry.SubjectName(r.Get("topic") + suffix); err == nil {
			versions, _ := r.schemas().Versions(ctx, subject, true) // without them, the page reports errTooManyIDs
			for _, v := range versions {
				ids[int(v.ID)] = true
			}
		}
	}
	return ids
}
