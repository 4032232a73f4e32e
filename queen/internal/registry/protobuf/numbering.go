package protobuf

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"queenmq/queen/internal/registry/format"
)

// Numbering describes the indexes by which records name the nested messages of a schema. Clients disagree on whether
// the entry type of a map takes an index. Schemas with one Shape differ at most in those indexes, and
// they have the same indexes if their hashes are equal. All hashes are zero unless a message has both a map and a nested message.
type Numbering struct {
	Shape   [sha256.Size]byte
	Counted [sha256.Size]byte // each entry takes an index, as in protoc's descriptor and for Go's deserializer
	Skipped [sha256.Size]byte // no entry does, as in JavaScript
	InText  [sha256.Size]byte // only a spelled-out entry does, as for Java's deserializer

	Descriptor bool // The schema came as a descriptor.
	SpelledOut bool // The schema is a text with "option map_entry", as Java prints a descriptor.

	// Misread is the full name of a message whose index depends on the client, and that no field has as its type.
	// Such a message exists to be the type of records. It is empty if there is none.
	Misread string
	// Confusable means that a message has a map before several nested messages, so a wrong index can name another one.
	Confusable bool
}

// Only reports whether all clients give the messages these indexes.
func (n Numbering) Only(indexes [sha256.Size]byte) bool {
	return n.Counted == indexes && n.Skipped == indexes
}

// Matters reports whether the position of a map can change the index of a message.
func (n Numbering) Matters() bool { return n.Shape != Numbering{}.Shape }

// NumberingOf returns the Numbering of a schema, which is zero for other formats.
func NumberingOf(parsed format.Schema) Numbering {
	if s, ok := parsed.(*schema); ok {
		return s.numbering
	}
	return Numbering{}
}

func (c *compiled) numbering() Numbering {
	n := Numbering{Descriptor: c.source.AST() == nil, SpelledOut: len(c.source.spelledOut) > 0}
	var counted, skipped, inText []byte
	matters := false
	eachMessage(c.source.FileDescriptorProto().MessageType, func(message *descriptorpb.DescriptorProto) {
		entries, hidden, displaced := 0, 0, 0
		for i, nested := range message.NestedType {
			switch {
			case isEntry(nested):
				entries++
				if !c.source.spelledOut[nested] {
					hidden++
				}
			case isPlaceholder(nested.GetName(), len(nested.Field)+len(nested.NestedType)):
				matters = true
			default:
				displaced += min(entries, 1)
				counted = binary.AppendUvarint(counted, uint64(i))
				skipped = binary.AppendUvarint(skipped, uint64(i-entries))
				inText = binary.AppendUvarint(inText, uint64(i-hidden))
			}
		}
		matters = matters || entries > 0 && entries < len(message.NestedType)
		n.Confusable = n.Confusable || displaced > 1
	})
	if matters {
		w := c.write(true)
		n.Shape, n.Counted, n.Skipped, n.InText = sha256.Sum256(w.out.Bytes()), sha256.Sum256(counted), sha256.Sum256(skipped), sha256.Sum256(inText)
		n.Misread = string(unusedAfterMap(c.root))
	}
	return n
}

// unusedAfterMap returns the first message that follows a map, or is nested in one that does, and that no field uses.
func unusedAfterMap(file protoreflect.FileDescriptor) protoreflect.FullName {
	used := map[protoreflect.FullName]bool{}
	var displaced []protoreflect.FullName
	use := func(fields list[protoreflect.FieldDescriptor]) {
		for field := range each(fields) {
			if kind := field.Message(); kind != nil && kind != field.ContainingMessage() {
				used[kind.FullName()] = true
			}
		}
	}
	var visit func(of scope, afterMap bool)
	visit = func(of scope, afterMap bool) {
		use(of.Extensions())
		for message := range each(of.Messages()) {
			use(message.Fields())
			isNamespace := message.Fields().Len() == 0 && message.Messages().Len()+message.Enums().Len() > 0
			if message.IsMapEntry() {
				afterMap = true
			} else if afterMap && !isNamespace && !holdsPlace(message) {
				displaced = append(displaced, message.FullName())
			}
			visit(message, afterMap)
		}
	}
	visit(file, false)
	for _, name := range displaced {
		if !used[name] {
			return name
		}
	}
	return ""
}

func isEntry(message *descriptorpb.DescriptorProto) bool { return message.GetOptions().GetMapEntry() }

// A placeholder is an empty message that keeps the index of a map's entry type. Its name is stored, so it must not change.
const placeholderSuffix = "Placeholder"

func isPlaceholder(name string, members int) bool {
	return members == 0 && strings.HasSuffix(name, "Entry"+placeholderSuffix)
}

// holdsPlace reports whether a message is a placeholder, which no record has as its type.
func holdsPlace(message protoreflect.MessageDescriptor) bool {
	return message.Parent() != message.ParentFile() && isPlaceholder(string(message.Name()), message.Fields().Len()+message.Messages().Len())
}

// Renumber returns a schema as a descriptor whose text all clients number alike, because its entry types come last.
// The messages get the indexes Counted if countEntries is set, and otherwise Skipped.
//
// A text that spells out the entries would have the indexes Counted too, but Go's deserializer cannot parse it.
func Renumber(in format.Input, countEntries bool) (string, error) {
	return serialize(in, func(file *descriptorpb.FileDescriptorProto) {
		eachMessage(file.MessageType, func(message *descriptorpb.DescriptorProto) { moveEntriesLast(message, countEntries) })
	})
}

func moveEntriesLast(message *descriptorpb.DescriptorProto, leavePlaceholders bool) {
	var others, entries []*descriptorpb.DescriptorProto
	placed := 0 // entries
	for _, nested := range message.NestedType {
		if isEntry(nested) {
			entries = append(entries, nested)
			continue
		}
		for ; leavePlaceholders && placed < len(entries); placed++ {
			others = append(others, &descriptorpb.DescriptorProto{Name: new(entries[placed].GetName() + placeholderSuffix)})
		}
		others = append(others, nested)
	}
	message.NestedType = append(others, entries...)
	if slices.ContainsFunc(message.Field, func(f *descriptorpb.FieldDescriptorProto) bool {
		return f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP
	}) {
		moveMapsLast(message, entries) // a group declares its message where the field stands
	}
}

func moveMapsLast(message *descriptorpb.DescriptorProto, entries []*descriptorpb.DescriptorProto) {
	isMap := map[string]int{}
	for _, entry := range entries {
		isMap[entry.GetName()] = 1
	}
	rank := func(f *descriptorpb.FieldDescriptorProto) int { return isMap[entryName(f.GetName())] }
	slices.SortStableFunc(message.Field, func(a, b *descriptorpb.FieldDescriptorProto) int { return rank(a) - rank(b) })
}

// entryName returns the name that protoc gives to the entry type of a map.
func entryName(field string) string { return defaultJSONName("_"+field) + "Entry" }

// nameEntries gives the entry types of a message the names that linking requires, and notes those that are spelled out.
// Java calls the entry of "labels" labelsEntry, if it builds the descriptor itself.
func (f *protoFile) nameEntries(message *descriptorpb.DescriptorProto) {
	entries := map[string]*descriptorpb.DescriptorProto{}
	for _, nested := range message.NestedType {
		if slices.ContainsFunc(nested.GetOptions().GetUninterpretedOption(), setsMapEntry) {
			f.spelledOut[nested] = true
		}
		if f.spelledOut[nested] || isEntry(nested) {
			entries[nested.GetName()] = nested
		}
	}
	for _, field := range message.Field {
		scope := field.GetTypeName()[:strings.LastIndexByte(field.GetTypeName(), '.')+1]
		name := field.GetTypeName()[len(scope):]
		if entry := entries[name]; entry != nil && strings.EqualFold(name, entryName(field.GetName())) {
			entry.Name = new(entryName(field.GetName()))
			field.TypeName = new(scope + entry.GetName())
		}
	}
}

func setsMapEntry(option *descriptorpb.UninterpretedOption) bool {
	return len(option.Name) == 1 && option.Name[0].GetNamePart() == "map_entry" && !option.Name[0].GetIsExtension() && option.GetIdentifierValue() == "true"
}
