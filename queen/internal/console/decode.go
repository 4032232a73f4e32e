package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/internal/registry/format"
	"queenmq/queen/queentype"
	"queenmq/queen/schemaregistry"
)

// registryWait limits how long a page waits for the schemas of all the messages that it shows.
// The first lookup has time to fail by itself, so that the next page knows of the failure.
const registryWait = schemaregistry.LookupTimeout + time.Second

// decoded is a key or a value after decoding. It is zero if that names no schema.
type decoded struct {
	schemaregistry.Decoded
	Link string // URL of the schema's page; may be empty
}

// decode uses the built-in registry, unless the console has another or none.
func (r *request) decode(ctx context.Context, header, data []byte) decoded {
	frame, _ := format.SplitFrame(header, data) // DecodeWithHeader reports the error
	if r.UsesOtherRegistry() || !r.HasRegistry() || frame.ID == (format.SchemaID{}) {
		return decoded{Decoded: r.console.cfg.SchemaRegistry.DecodeWithHeader(ctx, header, data)}
	}
	found := r.lookUpSchema(ctx, frame.ID)
	if found.err != nil {
		d := decoded{Decoded: schemaregistry.Decoded{SchemaID: frame.ID.Number, Err: found.err}}
		if d.SchemaID == 0 {
			d.SchemaGUID = frame.ID.GUID.String()
		}
		return d
	}
	d := decoded{r.console.decoder.DecodeWithSchema(ctx, found.schema, header, data), found.link}
	if d.Err != nil && d.Format != "" && d.SchemaGUID == "" { // two registries can give one id to different schemas
		d.Err = fmt.Errorf("%w; %s", d.Err, otherRegistryAdvice)
	}
	return d
}

// decodeForSearch is an admin.Decoder. The search limits its own time.
func (r *request) decodeForSearch(ctx context.Context, header, data []byte) []byte {
	d := r.decode(ctx, header, data)
	if d.Err != nil && (r.Undecoded == "" || errors.Is(d.Err, errTooManyIDs)) {
		r.Undecoded = d.describe().Text
	}
	return d.JSON
}

// viewMessage returns the view of a message, with its key and value decoded if they name a schema.
func (r *request) viewMessage(topic string, m queentype.StoredMessage) messageView {
	r.decodeUntil = cmp.Or(r.decodeUntil, time.Now().Add(registryWait))
	ctx, cancel := context.WithDeadline(r.ctx, r.decodeUntil)
	defer cancel()
	key := r.decode(ctx, format.LastHeader(m.Headers, format.KeyHeader), m.Key)
	value := r.decode(ctx, format.LastHeader(m.Headers, format.ValueHeader), m.Value)
	stored := len(m.Value)
	if key.JSON != nil {
		m.Key = key.JSON
	}
	if value.JSON != nil {
		m.Value = value.JSON
	}
	v := viewMessage(topic, m)
	v.Bytes, v.KeySchema, v.ValueSchema = int64(stored), key.describe(), value.describe()
	return v
}

// schemaNote has the id of a schema, and its format or why decoding failed.
type schemaNote struct{ Text, Link string }

// describe returns nil if there is no schema.
func (d decoded) describe() *schemaNote {
	name := "unknown"
	if d.SchemaGUID != "" {
		name = "GUID " + d.SchemaGUID
	} else if d.SchemaID != 0 {
		name = fmt.Sprint("id ", d.SchemaID)
	}
	switch {
	case d.Err != nil:
		return &schemaNote{excerpt(fmt.Appendf(nil, "%s, not decoded: %v", name, d.Err), fieldBytes), d.Link}
	case d.JSON != nil:
		return &schemaNote{name + ", " + d.Format, d.Link}
	}
	return nil
}
