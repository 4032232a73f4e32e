package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"queenmq/queen/internal/registry/format"
)

// Reads implements format.Schema. It matches messages by name and their fields by number. It compares all
// messages of the schema itself, and the imported messages that their fields reach.
func (s *schema) Reads(writer format.Schema, check *format.Check) {
	c := comparison{Check: check, seen: map[messagePair]bool{}}
	r, w := s.types.root, writer.(*schema).types.root
	if r.Package() != w.Package() {
		before, after := oldAndNew(check, r.Package(), w.Package())
		c.Report("package", fmt.Sprintf("the package changed from %q to %q", before, after), "keep the old package, or use a new subject")
		return
	}
	c.declarations(r.Messages(), w.Messages())
	for i := 0; i < len(c.queue) && c.Spend(1); i++ {
		c.message(c.queue[i].reader, c.queue[i].writer)
	}
}

// fieldSteps is the cost of looking up and comparing a field or a message.
const fieldSteps = 2

type messagePair struct {
	reader, writer protoreflect.MessageDescriptor
}

// comparison has a queue, because a chain of messages can be too long for recursion.
type comparison struct {
	*format.Check
	seen  map[messagePair]bool
	queue []messagePair
}

func oldAndNew[T any](check *format.Check, reader, writer T) (before, after T) {
	if check.Forward {
		return reader, writer
	}
	return writer, reader
}

// advice is the cause and the fix of a problem.
type advice struct{ cause, fix string }

// report reports the advice for the direction of the check.
func (c *comparison) report(at protoreflect.Descriptor, backward, forward advice) {
	chosen := backward
	if c.Forward {
		chosen = forward
	}
	c.Report(string(at.FullName()), chosen.cause, chosen.fix)
}

func (c *comparison) enqueue(reader, writer protoreflect.MessageDescriptor) {
	if pair := (messagePair{reader, writer}); !c.seen[pair] {
		c.seen[pair], c.queue = true, append(c.queue, pair)
	}
}

// declarations requires each of the writer's messages, since a record can be of any of them.
func (c *comparison) declarations(reader, writer protoreflect.MessageDescriptors) {
	for w := range each(writer) {
		if !c.Spend(fieldSteps) {
			return
		}
		switch r := reader.ByName(w.Name()); {
		case w.IsMapEntry(), holdsPlace(w):
		case r == nil:
			c.report(w, advice{"the message was removed or renamed", "keep it, even if it is unused"},
				advice{"the message is new, so the old schema cannot read it", "define it in an imported file, or use BACKWARD compatibility"})
		default:
			c.enqueue(r, w)
		}
	}
}

func (c *comparison) message(reader, writer protoreflect.MessageDescriptor) {
	if !c.Spend(fieldSteps * (1 + reader.Fields().Len() + writer.Fields().Len())) {
		return
	}
	added := advice{"the field is new and required", "make it optional"}
	removed := advice{"the required field was removed", "keep it"}
	for w := range each(writer.Fields()) {
		if r := reader.Fields().ByNumber(w.Number()); r != nil {
			c.field(r, w)
		} else if w.Cardinality() == protoreflect.Required {
			c.report(w, removed, added)
		}
	}
	for r := range each(reader.Fields()) {
		if r.Cardinality() == protoreflect.Required && writer.Fields().ByNumber(r.Number()) == nil {
			c.report(r, added, removed)
		}
	}
	for oneof := range each(writer.Oneofs()) {
		c.lostMembers(reader, oneof)
	}
	for oneof := range each(reader.Oneofs()) {
		c.joinedMembers(oneof, writer)
	}
	c.declarations(reader.Messages(), writer.Messages())
}

// lostMembers reports the members of a writer's oneof that the reader lacks, unless it lacks the whole oneof.
func (c *comparison) lostMembers(reader protoreflect.MessageDescriptor, oneof protoreflect.OneofDescriptor) {
	lost := slices.DeleteFunc(slices.Collect(each(oneof.Fields())), func(w protoreflect.FieldDescriptor) bool {
		return reader.Fields().ByNumber(w.Number()) != nil
	})
	if oneof.IsSynthetic() || len(lost) == oneof.Fields().Len() && reader.Oneofs().ByName(oneof.Name()) == nil {
		return
	}
	for _, w := range lost {
		c.report(w, advice{"the field was removed from its oneof", "keep it, and mark it as deprecated"},
			advice{"the field is new in its oneof, which the old schema would read as unset", "add it outside the oneof"})
	}
}

// joinedMembers reports the members of a reader's oneof that the writer can set together.
func (c *comparison) joinedMembers(oneof protoreflect.OneofDescriptor, writer protoreflect.MessageDescriptor) {
	var first protoreflect.FieldDescriptor
	for r := range each(oneof.Fields()) {
		switch w := writer.Fields().ByNumber(r.Number()); {
		case w == nil:
		case first == nil:
			first = w
		case w.ContainingOneof() == nil || w.ContainingOneof() != first.ContainingOneof():
			shares := fmt.Sprintf("shares the oneof %s with %s", oneof.Name(), first.Name())
			c.report(r, advice{"the field now " + shares + ", but old records can have both", "leave both where they were, and add new fields to the oneof"},
				advice{"the field no longer " + shares + ", so new records can have both", "keep both in the oneof"})
			return
		}
	}
}

func (c *comparison) field(r, w protoreflect.FieldDescriptor) {
	before, after := oldAndNew(c.Check, r, w)
	changed := func(what, from, to string) {
		c.Report(string(after.FullName()), fmt.Sprintf("the %s of field %d changed from %s to %s", what, r.Number(), from, to),
			fmt.Sprintf("keep it %s, and add a field with a new number", from))
	}
	switch {
	case !c.Spend(0):
	case !c.matchTypes(r, w):
		changed("type", typeName(before), typeName(after))
	case !labelsMatch(r, w):
		changed("label", before.Cardinality().String(), after.Cardinality().String())
	}
}

// matchTypes reports whether two fields have the same encoding, and queues their messages for comparison.
func (c *comparison) matchTypes(r, w protoreflect.FieldDescriptor) bool {
	switch {
	case encoding(r) != encoding(w):
		return false
	case r.IsMap() && w.IsMap():
		return c.matchTypes(r.MapKey(), w.MapKey()) && c.matchTypes(r.MapValue(), w.MapValue())
	case r.Message() == nil:
		return true
	case nameInPackage(r.Message()) != nameInPackage(w.Message()):
		return false
	}
	c.enqueue(r.Message(), w.Message())
	return true
}

func nameInPackage(message protoreflect.MessageDescriptor) string {
	return strings.TrimPrefix(string(message.FullName()[len(message.ParentFile().Package()):]), ".")
}

// encoding returns the same kind for all types that can replace each other.
func encoding(field protoreflect.FieldDescriptor) protoreflect.Kind {
	switch field.Kind() {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	}
	return field.Kind()
}

// labelsMatch refuses any change between two written labels of a number, as Confluent's registry does. It also
// refuses two changes that Confluent's allows, because they lose records or values.
func labelsMatch(r, w protoreflect.FieldDescriptor) bool {
	hasLabel := func(f protoreflect.FieldDescriptor) bool {
		return f.Cardinality() != protoreflect.Optional || f.HasOptionalKeyword()
	}
	switch {
	case r.Cardinality() == w.Cardinality():
		return true
	case r.Cardinality() == protoreflect.Required: // the reader refuses a record without the field
		return false
	case r.Message() != nil || encoding(r) == protoreflect.BytesKind:
		return true
	case w.IsList(): // the reader skips packed numbers
		return false
	}
	return !hasLabel(r) || !hasLabel(w)
}
