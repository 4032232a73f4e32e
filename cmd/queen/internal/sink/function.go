package sink

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
)

// function is the destination of --function.
type function struct {
	cfg  *Config
	name string
}

func newFunction(cfg *Config, d *description) (destination, error) {
	switch d.Kind {
	case "":
		return nil, fmt.Errorf("the function %s(jsonb) does not exist in Queen's database, or not in the role's search_path", cfg.Function)
	case "f":
		return &function{cfg, d.Name}, nil
	}
	return nil, setupError{fmt.Errorf("%s is not a function; create it with CREATE FUNCTION %[1]s(records jsonb) RETURNS void", d.Name)}
}

// convert makes one cell, with the record's element of the function's argument.
func (f *function) convert(ctx context.Context, r *record, _ *converter) error {
	value, err := r.value(ctx, f.cfg.Registry)
	switch {
	case err != nil:
		return err
	case r.isTombstone():
		value.JSON = []byte(`null,"tombstone":true`)
	case value.Format == "" && !isJSON(value.JSON):
		return r.notJSON()
	}
	key, err := r.key(ctx, f.cfg.Registry)
	switch {
	case err != nil:
		return err
	case r.Key == nil:
		key.JSON = []byte("null")
	case key.JSON == nil:
		key.JSON = fmt.Appendf(nil, `null,"keyBase64":"%s"`, base64.StdEncoding.EncodeToString(r.Key))
	}
	b := make([]byte, 0, 128+len(r.Partition)+len(key.JSON)+len(value.JSON))
	b = append(append(b, `{"partition":`...), quote([]byte(r.Partition))...)
	b = strconv.AppendInt(append(b, `,"offset":`...), r.Offset, 10)
	b = r.appendTime(append(b, `,"timestamp":`...))
	b = append(append(b, `,"key":`...), key.JSON...)
	b = append(append(b, `,"headers":`...), r.headers()...)
	if r.isReplay() {
		b = append(b, `,"replayed":true`...)
	}
	r.cells = []cell{{text: append(append(append(b, `,"value":`...), value.JSON...), '}')}}
	return nil
}

func (f *function) statements(records []*record, _ bool) []statement {
	size := 2
	for _, r := range records {
		size += len(r.cells[0].text) + 1
	}
	b := append(make([]byte, 0, size), 1, '[') // the version of jsonb's binary form, which is text
	for _, r := range records {
		b = append(append(b, r.cells[0].text...), ',')
	}
	b[len(b)-1] = ']'
	return []statement{{"SELECT " + f.name + "($1::jsonb)", [][]byte{b}}}
}

func (*function) fit(records []*record) int { return len(records) }

func (*function) prepare(context.Context, *database, []*record) error { return nil }
