package schemaregistry

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"queenmq/queen/internal/registry/avro"
	"queenmq/queen/internal/registry/format"
)

var errShort = errors.New("they end too early")

func compileAvro(s *sources, size *format.Size) (func(*output, []byte) error, error) {
	in := format.Input{Text: s.root.Schema, Accepted: true}
	for _, r := range s.references {
		in.References = append(in.References, format.Reference{Name: r.name, Text: r.text})
	}
	var roots []*avro.Type
	var first error
	add := func(in format.Input) {
		var own format.Size
		root, err := avro.Layout(in, &own)
		first = cmp.Or(first, err)
		if err == nil {
			roots, size.Definitions = append(roots, root), size.Definitions+own.Definitions
		}
	}
	for _, choice := range in.Choices() { // Of two versions of a type, Java writes with the first, and other clients with the last.
		add(choice)
	}
	if len(roots) == 0 && len(s.references) > 0 {
		// Some clients repeat all definitions, so their schema is usable even if its references are not.
		in.References = nil
		add(in)
	}
	if len(roots) == 0 {
		return nil, first
	}
	connect := connectTypeOf(roots[0])
	return func(out *output, payload []byte) error {
		err := decodeAnyAvro(out, roots, payload)
		out.connect = connect
		return err
	}, nil
}

// decodeAnyAvro uses the first type that fits the payload. Otherwise it returns the first error.
func decodeAnyAvro(out *output, roots []*avro.Type, payload []byte) (first error) {
	for _, root := range roots {
		*out = output{text: out.text[:0]}
		err := decodeAvro(out, root, payload)
		if err == nil {
			return nil
		}
		first = cmp.Or(first, err)
	}
	return first
}

// avroDecoder writes Avro's binary encoding as JSON, with the fields in the schema's order and
// unions as their bare value.
type avroDecoder struct {
	out  *output
	rest []byte
	err  error // the first error; reads return zero after it
}

func decodeAvro(out *output, root *avro.Type, payload []byte) error {
	if root.Kind == "bytes" { // Confluent's serializers write no length, whatever the logical type
		writeAvroBytes(out, root, payload)
		return nil
	}
	d := avroDecoder{out: out, rest: payload}
	d.value(root)
	if d.err == nil && len(d.rest) > 0 {
		return fmt.Errorf("%d of them are left over", len(d.rest))
	}
	return d.err
}

// check keeps the first error.
func (d *avroDecoder) check(err error) { d.err = cmp.Or(d.err, err) }

func (d *avroDecoder) value(n *avro.Type) {
	switch n.Kind {
	case "null":
		d.out.raw("null")
	case "boolean":
		b := d.littleEndian(1)
		d.out.bool(b == 1)
		if b > 1 {
			d.check(fmt.Errorf("%d is not a boolean", b))
		}
	case "int", "long":
		writeAvroInteger(d.out, n.Logical, d.long())
	case "float":
		d.out.float(float64(math.Float32frombits(uint32(d.littleEndian(4)))), 32)
	case "double":
		d.out.float(math.Float64frombits(d.littleEndian(8)), 64)
	case "string":
		d.out.string(string(d.take(d.long())))
	case "bytes":
		writeAvroBytes(d.out, n, d.take(d.long()))
	case "fixed":
		if b := d.take(int64(n.Size)); d.err == nil {
			writeAvroBytes(d.out, n, b)
		}
	case "enum":
		if i, ok := d.index(len(n.Symbols), "an enum"); ok {
			d.out.string(n.Symbols[i])
		}
	case "union":
		if i, ok := d.index(len(n.Branches), "a union"); ok {
			d.value(n.Branches[i])
		}
	case "array":
		d.blocks("[]", n.Element, d.out.next)
	case "map":
		d.blocks("{}", n.Element, func() error { return d.out.name(string(d.take(d.long()))) })
	default:
		d.record(n.Fields)
	}
}

func (d *avroDecoder) record(fields []*avro.Field) {
	d.check(d.out.nested("{}", func() error {
		for i := 0; i < len(fields) && d.err == nil; i++ {
			d.check(d.out.name(fields[i].Name))
			if d.err == nil {
				d.value(fields[i].Type)
			}
		}
		return nil
	}))
}

// blocks decodes an array or a map. start begins each member.
func (d *avroDecoder) blocks(brackets string, member *avro.Type, start func() error) {
	d.check(d.out.nested(brackets, func() error {
		for count := d.long(); count != 0; count = d.long() {
			if count < -bytesMax || count > bytesMax {
				return errTooLarge
			}
			if count < 0 {
				count = -count
				d.long() // the size of the block
			}
			for range count {
				d.check(start())
				if d.err != nil {
					break
				}
				d.value(member)
			}
		}
		return nil
	}))
}

func (d *avroDecoder) index(choices int, of string) (int64, bool) {
	i := d.long()
	if i < 0 || i >= int64(choices) {
		d.check(fmt.Errorf("%s with %d choices has no index %d", of, choices, i))
	}
	return i, d.err == nil
}

func (d *avroDecoder) long() int64 {
	n, size := binary.Varint(d.rest)
	switch {
	case size < 0:
		d.check(errors.New("an integer has more than 64 bits"))
	case size == 0:
		d.check(errShort)
	case d.err == nil:
		d.rest = d.rest[size:]
		return n
	}
	return 0
}

func (d *avroDecoder) take(n int64) (b []byte) {
	if n < 0 || n > int64(len(d.rest)) {
		d.check(errShort)
	}
	if d.err == nil {
		b, d.rest = d.rest[:n], d.rest[n:]
	}
	return b
}

func (d *avroDecoder) littleEndian(size int64) uint64 {
	var b [8]byte
	copy(b[:], d.take(size))
	return binary.LittleEndian.Uint64(b[:])
}
