package protobuf

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"unicode"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// eachMessage calls f for messages and for all that are nested in them.
func eachMessage(messages []*descriptorpb.DescriptorProto, f func(*descriptorpb.DescriptorProto)) {
	for _, message := range messages {
		f(message)
		eachMessage(message.NestedType, f)
	}
}

// optionList is the options of one definition, as the parser leaves them.
type optionList = []*descriptorpb.UninterpretedOption

// eachOptionList calls f for each definition within a descriptor that has uninterpreted options, and keeps those that f returns.
func eachOptionList(m protoreflect.Message, f func(optionList) optionList) {
	if holder, ok := m.Interface().(interface{ GetUninterpretedOption() optionList }); ok {
		all := holder.GetUninterpretedOption()
		if kept := f(all); len(kept) < len(all) {
			field := m.Descriptor().Fields().ByName("uninterpreted_option")
			m.Clear(field)
			for _, option := range kept {
				m.Mutable(field).List().Append(protoreflect.ValueOfMessage(option.ProtoReflect()))
			}
		}
		return
	}
	for field, value := range m.Range {
		switch {
		case field.Message() == nil:
		case field.IsList():
			for item := range each(value.List()) {
				eachOptionList(item.Message(), f)
			}
		default:
			eachOptionList(value.Message(), f)
		}
	}
}

// list is any of the lists of package protoreflect.
type list[T any] interface {
	Len() int
	Get(int) T
}

func each[T any](items list[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range items.Len() {
			if !yield(items.Get(i)) {
				return
			}
		}
	}
}

// addJSONNames fills in the names that Python's descriptors lack, and the linker requires.
func addJSONNames(message *descriptorpb.DescriptorProto) {
	for _, field := range message.Field {
		field.JsonName = cmp.Or(field.JsonName, new(defaultJSONName(field.GetName())))
	}
}

func defaultJSONName(name string) string {
	var camel strings.Builder
	for i, r := range name {
		if i > 0 && name[i-1] == '_' {
			r = unicode.ToUpper(r)
		}
		if r != '_' {
			camel.WriteRune(r)
		}
	}
	return camel.String()
}

// addMetaImport adds the import for options such as (confluent.field_meta), which Confluent's registry does not demand.
func addMetaImport(file *descriptorpb.FileDescriptorProto) {
	used := false
	eachOptionList(file.ProtoReflect(), func(all optionList) optionList {
		for _, option := range all {
			name := option.Name[0].GetNamePart()
			used = used || strings.HasPrefix(name, "confluent.") && strings.HasSuffix(name, "_meta")
		}
		return all
	})
	if used && !slices.ContainsFunc(file.Dependency, func(path string) bool { return strings.HasSuffix(path, "meta.proto") }) {
		file.Dependency = append(file.Dependency, metaPath)
	}
}

// simplifyProto removes what decoding does not need, and what would make linking quadratic. That includes
// the reservations, which a file from Confluent's registry may violate.
func simplifyProto(file *descriptorpb.FileDescriptorProto) {
	file.Service, file.Extension = nil, nil
	simplifyEnums(file.EnumType)
	eachMessage(file.MessageType, func(message *descriptorpb.DescriptorProto) {
		message.Extension, message.ExtensionRange = nil, nil // extensions are shown as unknown fields
		message.ReservedName, message.ReservedRange = nil, nil
		simplifyEnums(message.EnumType)
		spellOutMapEntry(message.Options)
		for _, field := range message.Field {
			field.DefaultValue = nil // a field that can have a default is not shown unless it is set
		}
	})
	eachOptionList(file.ProtoReflect(), func(all optionList) optionList { return slices.DeleteFunc(all, decodingIgnores) })
}

// simplifyEnums allows aliases exactly where there are some, because Confluent's registry does not check that option.
func simplifyEnums(enums []*descriptorpb.EnumDescriptorProto) {
	for _, enum := range enums {
		enum.ReservedName, enum.ReservedRange = nil, nil
		numbers := map[int32]bool{}
		for _, value := range enum.Value {
			numbers[value.GetNumber()] = true
		}
		enum.Options = cmp.Or(enum.Options, new(descriptorpb.EnumOptions))
		enum.Options.AllowAlias = new(len(numbers) < len(enum.Value))
	}
}

// spellOutMapEntry turns the flag of a map's type into "option map_entry = true". The linker compares
// each type that has the flag with every field of its parent, but reads options only afterwards.
func spellOutMapEntry(of *descriptorpb.MessageOptions) {
	if of.GetMapEntry() {
		of.MapEntry = nil
		of.UninterpretedOption = append(of.UninterpretedOption, &descriptorpb.UninterpretedOption{
			Name:            []*descriptorpb.UninterpretedOption_NamePart{{NamePart: new("map_entry"), IsExtension: new(false)}},
			IdentifierValue: new("true"),
		})
	}
}

// decodingIgnores reports whether a file can be linked and its records read without an option. That
// holds for all custom options, such as features.(pb.java), whose definitions may be missing.
func decodingIgnores(option *descriptorpb.UninterpretedOption) bool {
	needed := []string{"deprecated_legacy_json_field_conflicts", "features", "json_name", "map_entry", "message_set_wire_format"}
	return len(option.Name) == 0 || !slices.Contains(needed, option.Name[0].GetNamePart()) ||
		slices.ContainsFunc(option.Name, (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension)
}
