package schemaregistry

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A parsed message can be a hundred times larger than its bytes, so its memory is estimated first.
// Work that the libraries repeat counts against the same limit, a byte for each step.
const (
	protobufMemoryMax = 32 << 20
	messageMemory     = 256
	valueMemory       = 32
)

type protobufSchema struct {
	root  protoreflect.FileDescriptor
	files *protoregistry.Files // root and its imports
}

// decode reads the message indexes, which select a type of the file, and then the message.
func (s *protobufSchema) decode(out *output, payload []byte) error {
	indexes, payload, err := new(sr.ConfluentHeader).DecodeIndex(payload, depthMax)
	if err != nil {
		return errors.New("they do not start with message indexes")
	}
	var kind protoreflect.MessageDescriptor
	choices := s.root.Messages()
	for _, i := range indexes {
		if i < 0 || i >= choices.Len() || choices.Get(i).IsMapEntry() {
			return fmt.Errorf("it has no message with the indexes %v", indexes)
		}
		kind = choices.Get(i)
		choices = kind.Messages()
	}
	d := protobufDecoder{out: out, files: s.files}
	m, err := d.parse(kind, payload)
	if err != nil {
		return err
	}
	return d.message(m)
}

// protobufDecoder writes Protobuf's JSON mapping, with the field names as declared.
type protobufDecoder struct {
	out    *output
	files  *protoregistry.Files
	memory int // estimated so far
}

func (d *protobufDecoder) parse(kind protoreflect.MessageDescriptor, data []byte) (protoreflect.Message, error) {
	d.memory += len(data)
	if err := d.estimate(kind, data, d.out.depth); err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(kind)
	options := proto.UnmarshalOptions{AllowPartial: true, Resolver: (*protoregistry.Types)(nil)}
	if options.Unmarshal(data, m) != nil {
		return nil, notA(kind)
	}
	return m, nil
}

func notA(kind protoreflect.MessageDescriptor) error {
	return fmt.Errorf("they are not a valid %s", kind.FullName())
}

// estimate adds the memory that parsing a message will take, and checks its depth.
func (d *protobufDecoder) estimate(kind protoreflect.MessageDescriptor, data []byte, depth int) error {
	if depth >= depthMax {
		return errTooDeep
	}
	for d.memory += messageMemory; len(data) > 0; {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return notA(kind)
		}
		_, _, tagSize := protowire.ConsumeTag(data)
		var content []byte
		switch wireType {
		case protowire.BytesType:
			content, _ = protowire.ConsumeBytes(data[tagSize:])
		case protowire.StartGroupType:
			content, _ = protowire.ConsumeGroup(number, data[tagSize:])
			d.memory += len(content) // a group has no length, so each level scans all that is within it
		}
		field := kind.Fields().ByNumber(number)
		if field != nil && field.ContainingOneof() != nil {
			d.memory += field.ContainingOneof().Fields().Len() // setting one field clears each of the others
		}
		d.memory += valueMemory
		if d.memory > protobufMemoryMax {
			return errTooLarge
		}
		switch {
		case field == nil:
		case field.Message() != nil:
			if err := d.estimate(field.Message(), content, depth+1); err != nil {
				return err
			}
		case field.IsList() && field.Kind() != protoreflect.StringKind && field.Kind() != protoreflect.BytesKind:
			d.memory += valueMemory * len(content) // packed numbers
		}
		data = data[size:]
	}
	if d.memory > protobufMemoryMax {
		return errTooLarge
	}
	return nil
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
	d.memory += fields.Len()
	if d.memory > protobufMemoryMax { // unset fields take time but write nothing
		return errTooLarge
	}
	for i := range fields.Len() {
		field := fields.Get(i)
		if field.HasPresence() && !m.Has(field) {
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
