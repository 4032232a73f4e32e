package protobuf

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"queenmq/queen/internal/registry/format"
)

// Types is the part of a schema that decoding needs. It has no services, extensions, defaults or custom options.
type Types struct {
	Files *protoregistry.Files // the schema and its imports
	root  protoreflect.FileDescriptor
	// hidesEntries is set if the schema is a text with map<K, V>, for which the parser adds a nested message.
	hidesEntries bool
}

// Load compiles a schema for decoding.
func Load(in format.Input, size *format.Size) (*Types, error) {
	l := loader{in: in, size: size, simplify: true}
	root, err := l.compile()
	if err != nil {
		return nil, err
	}
	return &Types{l.files, root, l.byPath[rootPath].hidesEntries}, nil
}

// Messages returns the types that a record's message indexes can mean, the likelier first. There can be two,
// because Confluent's serializers for Python and Go count the entry types of maps, and the one for JavaScript does not.
func (t *Types) Messages(indexes []int) (found []protoreflect.MessageDescriptor) {
	for _, skipEntries := range []bool{t.hidesEntries, !t.hidesEntries} {
		if message := messageAt(t.root.Messages(), indexes, skipEntries); message != nil {
			found = append(found, message)
		}
	}
	return slices.Compact(found)
}

func messageAt(choices protoreflect.MessageDescriptors, indexes []int, skipEntries bool) (message protoreflect.MessageDescriptor) {
	for _, index := range indexes {
		for i := 0; skipEntries && i <= index && index < choices.Len(); i++ {
			if choices.Get(i).IsMapEntry() {
				index++
			}
		}
		if index < 0 || index >= choices.Len() || choices.Get(index).IsMapEntry() || holdsPlace(choices.Get(index)) {
			return nil
		}
		message = choices.Get(index)
		choices = message.Messages()
	}
	return message
}
