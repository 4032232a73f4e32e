package schemaregistry

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"queenmq/queen/internal/registry/format"
	"queenmq/queen/internal/registry/protobuf"
)

type protobufSchema struct{ *protobuf.Types }

func compileProtobuf(s *sources, size *format.Size) (func(*output, []byte) error, error) {
	in := format.Input{Text: s.root.Schema}
	for _, r := range s.references {
		in.References = append(in.References, format.Reference{Name: r.name, Text: r.text})
	}
	types, err := format.WithAnyVersions(in, func(in format.Input) (*protobuf.Types, error) {
		*size = format.Size{}
		return protobuf.Load(in, size)
	})
	if err != nil {
		return nil, err
	}
	return (&protobufSchema{types}).decode, nil
}

// decode reads the message indexes, which select a type of the file, and then the message.
func (s *protobufSchema) decode(out *output, payload []byte) error {
	indexes, payload, err := new(sr.ConfluentHeader).DecodeIndex(payload, depthMax)
	if err != nil {
		return errors.New("they do not start with message indexes, which KafkaJS's serializer omits")
	}
	kinds := s.Messages(indexes)
	if len(kinds) == 0 {
		return fmt.Errorf("it has no message with the indexes %v", indexes)
	}
	d := protobufDecoder{out: out, files: s.Files}
	m, err := d.parse(kinds[0], payload)
	if len(kinds) > 1 && (err != nil || len(m.GetUnknown()) > 0) {
		second := protobufDecoder{out: out, files: s.Files}
		if other, err := second.parse(kinds[1], payload); err == nil && len(other.GetUnknown()) == 0 {
			return second.message(other)
		}
	}
	if err != nil {
		return err
	}
	return d.message(m)
}

// protobufDecoder writes Protobuf's JSON mapping, with the field names as declared.
type protobufDecoder struct {
	out    *output
	files  *protoregistry.Files
	memory protobuf.Memory
}

func (d *protobufDecoder) parse(kind protoreflect.MessageDescriptor, data []byte) (protoreflect.Message, error) {
	d.memory.Bytes += len(data)
	switch err := d.memory.Estimate(kind, data, d.out.depth); {
	case errors.Is(err, protobuf.ErrTooLarge):
		return nil, errTooLarge
	case errors.Is(err, protobuf.ErrTooDeep):
		return nil, errTooDeep
	case err != nil:
		return nil, err
	}
	m := dynamicpb.NewMessage(kind)
	options := proto.UnmarshalOptions{AllowPartial: true, Resolver: (*protoregistry.Types)(nil)}
	if options.Unmarshal(data, m) != nil {
		return nil, protobuf.NotA(kind)
	}
	return m, nil
}

func (d *protobufDecoder) message(m protoreflect.Message) error {
	if written, err := d.wellKnown(m); written || err != nil {
		return err
	}
	return d.out.nested("{}", func() error { return d.fields(m) })
}

// fields writes the fields that are set, and those whose default cannot be told from unset.
func (d *protobufDecoder) fields(m protoreflect.Message) error {
	fields := m.Descriptor().Fields()
	d.memory.Bytes += fields.Len()
	if d.memory.Bytes > protobuf.MemoryMax { // unset fields take time but write nothing
		return errTooLarge
	}
	for i := range fields.Len() {
		field := fields.Get(i)
		if field.HasPresence() && !m.Has(field) {
			if d.out.depth == 1 {
				d.out.fields = append(d.out.fields, string(field.Name()))
			}
			continue
		}
		if err := cmp.Or(d.out.name(string(field.Name())), d.field(field, m.Get(field))); err != nil {
			return err
		}
	}
	if unknown := m.GetUnknown(); len(unknown) > 0 {
		defer d.out.bytes(unknown)
		return d.out.name("@unknown")
	}
	return nil
}

func (d *protobufDecoder) field(field protoreflect.FieldDescriptor, v protoreflect.Value) error {
	switch {
	case field.IsMap():
		return d.out.nested("{}", func() error { return d.entries(field.MapValue(), v.Map()) })
	case field.IsList():
		return d.out.nested("[]", func() (err error) {
			for i := 0; i < v.List().Len() && err == nil; i++ {
				err = cmp.Or(d.out.next(), d.value(field, v.List().Get(i)))
			}
			return err
		})
	}
	return d.value(field, v)
}

// entries sorts a map, so that a message always has the same text.
func (d *protobufDecoder) entries(field protoreflect.FieldDescriptor, m protoreflect.Map) error {
	type entry struct {
		key   string
		value protoreflect.Value
	}
	var entries []entry
	for key, value := range m.Range {
		entries = append(entries, entry{key.String(), value})
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.key, b.key) })
	for _, e := range entries {
		if err := cmp.Or(d.out.name(e.key), d.value(field, e.value)); err != nil {
			return err
		}
	}
	return nil
}

func (d *protobufDecoder) value(field protoreflect.FieldDescriptor, v protoreflect.Value) error {
	switch x := v.Interface().(type) {
	case protoreflect.Message:
		return d.message(x)
	case protoreflect.EnumNumber:
		if known := field.Enum().Values().ByNumber(x); known != nil {
			d.out.string(string(known.Name()))
		} else {
			d.out.int(int64(x))
		}
	case []byte:
		d.out.bytes(x)
	case float32:
		d.out.float(float64(x), 32)
	case float64:
		d.out.float(x, 64)
	case string, int64, uint64:
		d.out.string(v.String())
	default: // bool, int32, uint32
		d.out.raw(v.String())
	}
	return nil
}
