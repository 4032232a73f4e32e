package protobuf

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// canonicalWriter writes the canonical form of a file, a line for each definition. The hash of that form is
// stored, so it must never change, and it uses no encoder of a library.
//
// Messages keep their order, because records refer to them by index. All else is sorted, because clients
// reorder it when they print a descriptor.
type canonicalWriter struct {
	shapeOnly     bool // leaves out the indexes and the placeholders, for Numbering.Shape
	out           bytes.Buffer
	memory        Memory // of the parsed options
	optionBytes   int
	optionValues  int
	unknownOption error
	err           error
}

func (w *canonicalWriter) printf(text string, args ...any) { fmt.Fprintf(&w.out, text, args...) }

func byName[T protoreflect.Descriptor](items list[T]) []T {
	return slices.SortedFunc(each(items), func(a, b T) int { return cmp.Compare(a.Name(), b.Name()) })
}

func (w *canonicalWriter) file(file protoreflect.FileDescriptor, edition descriptorpb.Edition) {
	w.printf("1 %s %d package %s", file.Syntax(), edition, file.Package()) // 1 is the version of the form
	w.options(file, file.Options())
	var imports []string
	for imported := range each(file.Imports()) {
		path := imported.Path()
		if path == oldDecimalPath { // generated code has the path that its client library uses
			path = decimalPath
		}
		imports = append(imports, fmt.Sprintf("import %+q public=%t\n", path, imported.IsPublic))
	}
	slices.Sort(imports)
	w.out.WriteString(strings.Join(imports, ""))
	w.members(file)
	for _, service := range byName(file.Services()) {
		w.printf("service %s", service.Name())
		w.options(service, service.Options())
		for _, m := range byName(service.Methods()) {
			w.printf("rpc %s %s stream=%t %s stream=%t", m.Name(), m.Input().FullName(), m.IsStreamingClient(), m.Output().FullName(), m.IsStreamingServer())
			w.options(m, m.Options())
		}
	}
}

// scope is a file or a message.
type scope interface {
	Messages() protoreflect.MessageDescriptors
	Enums() protoreflect.EnumDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

func (w *canonicalWriter) members(of scope) {
	for message := range each(of.Messages()) {
		if !message.IsMapEntry() && (!w.shapeOnly || !holdsPlace(message)) {
			w.message(message)
		}
	}
	for _, enum := range byName(of.Enums()) {
		w.enum(enum)
	}
	for _, extension := range byName(of.Extensions()) {
		w.printf("extend %s ", extension.ContainingMessage().FullName())
		w.field(extension)
	}
}

func (w *canonicalWriter) message(message protoreflect.MessageDescriptor) {
	index := message.Index()
	if w.shapeOnly {
		index = 0
	}
	w.printf("message %d %s", index, message.Name())
	w.options(message, message.Options())
	for _, field := range byName(message.Fields()) {
		w.field(field)
	}
	for _, oneof := range byName(message.Oneofs()) {
		if !oneof.IsSynthetic() {
			w.printf("oneof %s", oneof.Name())
			w.options(oneof, oneof.Options())
		}
	}
	writeReserved(w, message.ReservedNames(), message.ReservedRanges(), 0)
	ranges, byStart := message.ExtensionRanges(), map[protoreflect.FieldNumber]int{}
	for i := range ranges.Len() {
		byStart[ranges.Get(i)[0]] = i
	}
	for _, start := range slices.Sorted(maps.Keys(byStart)) {
		w.printf("extensions %d", ranges.Get(byStart[start]))
		w.options(message, message.ExtensionRangeOptions(byStart[start]))
	}
	w.members(message)
	w.printf("end\n")
}

func (w *canonicalWriter) field(field protoreflect.FieldDescriptor) {
	w.printf("field %d %s %s %s", field.Number(), field.Name(), field.Cardinality(), typeName(field))
	if oneof := declaredOneof(field); oneof != nil {
		w.printf(" oneof=%s", oneof.Name())
	} else if field.ContainingOneof() != nil {
		w.printf(" explicit")
	}
	if !field.IsExtension() && field.JSONName() != defaultJSONName(string(field.Name())) {
		w.printf(" json=%+q", field.JSONName())
	}
	if field.HasDefault() {
		w.printf(" default=")
		w.scalar(field.Default())
	}
	w.options(field, field.Options())
}

// typeName returns the type of a field without its label. It is part of the canonical form.
func typeName(field protoreflect.FieldDescriptor) string {
	switch {
	case field.IsMap():
		return "map<" + typeName(field.MapKey()) + ", " + typeName(field.MapValue()) + ">"
	case field.Message() != nil:
		return field.Kind().String() + " " + string(field.Message().FullName())
	case field.Enum() != nil:
		return "enum " + string(field.Enum().FullName())
	}
	return field.Kind().String()
}

// declaredOneof returns the oneof of a field, or nil. It ignores the oneof that stands for "optional" in proto3.
func declaredOneof(field protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if oneof := field.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof
	}
	return nil
}

func (w *canonicalWriter) enum(enum protoreflect.EnumDescriptor) {
	w.printf("enum %s default=%d", enum.Name(), enum.Values().Get(0).Number())
	w.options(enum, enum.Options())
	// Aliases keep their order, because JSON uses the first.
	byNumber := func(a, b protoreflect.EnumValueDescriptor) int { return cmp.Compare(a.Number(), b.Number()) }
	for _, value := range slices.SortedStableFunc(each(enum.Values()), byNumber) {
		w.printf("value %d %s", value.Number(), value.Name())
		w.options(value, value.Options())
	}
	writeReserved(w, enum.ReservedNames(), enum.ReservedRanges(), 1)
}

// writeReserved joins adjacent ranges. gap is 1 if a range includes its end, and otherwise 0.
func writeReserved[N ~int32](w *canonicalWriter, names protoreflect.Names, ranges list[[2]N], gap N) {
	for _, name := range slices.Sorted(each(names)) {
		w.printf("reserved %+q\n", name)
	}
	sorted := slices.SortedFunc(each(ranges), func(a, b [2]N) int { return cmp.Compare(a[0], b[0]) })
	for i, r := range sorted {
		if i+1 < len(sorted) && sorted[i+1][0] == r[1]+gap {
			sorted[i+1][0] = r[0]
		} else {
			w.printf("reserved %d\n", r)
		}
	}
}

func (w *canonicalWriter) scalar(value protoreflect.Value) {
	switch v := value.Interface().(type) {
	case string, []byte:
		w.printf("%+q", v)
	case float32, float64:
		w.printf("%x", v)
	default:
		w.printf("%v", v)
	}
}
