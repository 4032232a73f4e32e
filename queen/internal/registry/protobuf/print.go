package protobuf

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"queenmq/queen/internal/registry/format"
)

// printedDefinitionsMax limits the printer's index of types, which takes in a public import once for each path to it.
const printedDefinitionsMax = 4 * format.DefinitionsMax

var errTooManyPaths = format.Limitf("its imports reach more than %d definitions, with repetitions; use fewer public imports", printedDefinitionsMax)

// toText prints a schema that came as a descriptor. It compiles the text again, to prove that nothing was lost.
func (c *compiled) toText(in format.Input) (string, error) {
	if c.unknownOption != nil && !in.Accepted {
		return "", c.unknownOption
	}
	if c.source.visible.definitions > printedDefinitionsMax {
		return "", errTooManyPaths
	}
	text, err := c.print(in, false)
	if _, isLimit := errors.AsType[format.LimitError](err); err != nil && !isLimit {
		fresh, err := compile(in)
		if err != nil {
			return "", err
		}
		return fresh.print(in, true) // the printer shortens a name even if a nearer type hides it
	}
	return text, err
}

// print must be the last use of c, so that its memory is free while the text is compiled.
func (c *compiled) print(in format.Input, fullNames bool) (string, error) {
	want := c.canonical
	file, err := c.inSourceOrder()
	if err != nil {
		return "", err
	}
	out := limitedText{left: format.BytesMax}
	for _, reference := range in.References {
		out.left -= len(reference.Text)
	}
	printer := protoprint.Printer{Compact: true, ForceFullyQualifiedNames: fullNames}
	if err := printer.PrintProtoFile(file, &out); err != nil {
		return "", err
	}
	in.Text = out.text.String()
	again, err := compile(in)
	if err != nil {
		return "", fmt.Errorf("as .proto text: %w", err)
	}
	if !bytes.Equal(again.canonical, want) {
		return "", errors.New("its descriptor cannot be printed as .proto text without a change; register the .proto file")
	}
	return in.Text, nil
}

type limitedText struct {
	text strings.Builder
	left int
}

func (t *limitedText) Write(p []byte) (int, error) {
	t.left -= len(p)
	if t.left < 0 {
		return 0, format.ErrTooLarge
	}
	return t.text.Write(p)
}

// The numbers of fields in descriptor.proto, which form the paths of source locations.
const (
	fileMessages   = 4
	messageFields  = 2
	nestedMessages = 3
)

// inSourceOrder returns the file with line numbers that keep its message indexes. Without them the printer
// writes fields first, which puts the types of maps and groups before all other nested messages.
func (c *compiled) inSourceOrder() (protoreflect.FileDescriptor, error) {
	file := c.source.FileDescriptorProto()
	file.SourceCodeInfo = new(descriptorpb.SourceCodeInfo)
	for message := range each(c.root.Messages()) {
		addLines(file.SourceCodeInfo, message, []int32{fileMessages, int32(message.Index())})
	}
	return protodesc.NewFile(file, c.files)
}

// addLines gives even lines to fields, and odd lines to the nested messages that must precede a map or a group.
// Definitions with the same line keep their order, and those without a line come last.
func addLines(info *descriptorpb.SourceCodeInfo, message protoreflect.MessageDescriptor, path []int32) {
	place := func(kind int32, member protoreflect.Descriptor, line int) {
		info.Location = append(info.Location, &descriptorpb.SourceCodeInfo_Location{
			Path: slices.Concat(path, []int32{kind, int32(member.Index())}), Span: []int32{int32(line), 0, 1},
		})
	}
	var lines []int // of the fields that declare a type
	implied := map[protoreflect.MessageDescriptor]bool{}
	for field := range each(message.Fields()) {
		if field.IsMap() || field.Kind() == protoreflect.GroupKind && field.Syntax() == protoreflect.Proto2 {
			lines, implied[field.Message()] = append(lines, 2*field.Index()+2), true
		}
	}
	line, interleaved := 1, false
	for nested := range each(message.Messages()) {
		addLines(info, nested, slices.Concat(path, []int32{nestedMessages, int32(nested.Index())}))
		if implied[nested] {
			line, lines = lines[0]+1, lines[1:]
		} else if len(lines) > 0 {
			place(nestedMessages, nested, line)
			interleaved = true
		}
	}
	if interleaved {
		for field := range each(message.Fields()) {
			place(messageFields, field, 2*field.Index()+2)
		}
	}
}
