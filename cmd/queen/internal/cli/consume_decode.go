package cli

import (
	"encoding/json"
	"fmt"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/schemaregistry"
)

// noticesMax limits the schemas whose failure is reported on stderr.
const noticesMax = 10

// openRegistry returns nil unless a flag asks for decoding.
func (c *consumeCommand) openRegistry(env *command.Env) (*schemaregistry.Registry, error) {
	if !c.Decode || c.SchemaRegistry != "" {
		return schemaregistry.Open(c.Registry(c.SchemaRegistry))
	}
	if err := c.connect(env); err != nil {
		return nil, err
	}
	return schemaregistry.OpenBuiltIn(func() *client.Client { return c.broker })
}

// recordDecoder decodes the keys and values that consume prints.
type recordDecoder struct {
	env      *command.Env
	registry *schemaregistry.Registry // nil without --decode and --schema-registry
	reported map[string]bool          // by schema
}

func (d *recordDecoder) key(r *fetchedRecord) schemaregistry.Decoded {
	return d.decode(d.header(r, "__key_schema_id"), api.TextOrBytes(r.Key, r.KeyBase64))
}

func (d *recordDecoder) value(r *fetchedRecord) schemaregistry.Decoded {
	return d.decode(d.header(r, "__value_schema_id"), r.Value)
}

// header returns the value of the last header with a name. Without a registry, headers are not read.
func (d *recordDecoder) header(r *fetchedRecord, name string) []byte {
	var headers []api.Header
	if d.registry == nil || json.Unmarshal(r.Headers, &headers) != nil {
		return nil
	}
	return api.HeaderValue(headers, name)
}

// decode reports the first failure of each schema on stderr, where a pipeline does not hide it.
func (d *recordDecoder) decode(header, data []byte) schemaregistry.Decoded {
	got := d.registry.DecodeWithHeader(d.env.Ctx, header, data)
	if got.Err == nil || d.registry == nil || d.env.Ctx.Err() != nil {
		return got
	}
	if name := got.SchemaName(); !d.reported[name] && len(d.reported) < noticesMax {
		d.reported[name] = true
		notice(d.env, "printing bytes with %s as they are: %v", name, got.Err)
	}
	return got
}

// decodedCell returns the table cell of a key or value, given the cell of its bytes.
func decodedCell(d schemaregistry.Decoded, bytes string) string {
	switch {
	case d.JSON != nil:
		return string(d.JSON)
	case d.Err != nil:
		return fmt.Sprintf("%s (%s: %v)", bytes, d.SchemaName(), d.Err)
	}
	return bytes
}

// decoded adds the fields that describe a key or value with a schema id.
func (o *jsonObject) decoded(name string, d schemaregistry.Decoded) {
	if d.SchemaID != 0 {
		o.raw(name+"SchemaId", []byte(itoa(d.SchemaID)))
	}
	o.text(name+"SchemaGuid", d.SchemaGUID)
	o.text(name+"Format", d.Format)
	if d.Err != nil {
		o.text(name+"Error", d.Err.Error())
	} else if d.JSON != nil {
		o.raw(name+"Decoded", d.JSON)
	}
}
