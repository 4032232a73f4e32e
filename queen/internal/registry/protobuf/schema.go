// Package protobuf parses, prints and compares Protobuf schemas for the schema registry, and loads them for the decoder of records.
package protobuf

import (
	"encoding/base64"
	"errors"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"queenmq/queen/internal/registry/format"
)

type schema struct {
	text      string
	canonical []byte
	types     *Types
	numbering Numbering
}

func (s *schema) Text() string      { return s.text }
func (s *schema) Canonical() []byte { return s.canonical }

// Parse parses a .proto file, or a FileDescriptorProto in base64. Load succeeds for the Text of each schema that it returns.
func Parse(in format.Input) (_ format.Schema, err error) {
	defer recoverAsError(&err)
	if strings.TrimSpace(in.Text) == "" {
		return nil, errors.New("it is empty; send the text of a .proto file")
	}
	c, err := compile(in)
	if err != nil {
		return nil, shorten(err)
	}
	s := &schema{canonical: c.canonical, numbering: c.numbering()} // so that c can be freed early
	if c.source.AST() == nil {
		in.Text, err = c.toText(in)
		if err != nil {
			return nil, shorten(err)
		}
	}
	s.text = in.Text
	s.types, err = Load(in, new(format.Size))
	if err != nil {
		return nil, shorten(err)
	}
	return s, nil
}

// errorBytesMax limits the errors of the libraries, which quote names and values in full.
const errorBytesMax = 1000

func shorten(err error) error {
	if text := err.Error(); len(text) > errorBytesMax {
		return errors.New(strings.ToValidUTF8(text[:errorBytesMax], "") + "...")
	}
	return err
}

// compiled is a complete schema, with its options.
type compiled struct {
	source    *protoFile
	root      protoreflect.FileDescriptor
	files     *protoregistry.Files
	canonical []byte
	// unknownOption describes an option of a descriptor that no import defines. A text cannot express it.
	unknownOption error
}

func compile(in format.Input) (*compiled, error) {
	l := loader{in: in, size: new(format.Size)}
	root, err := l.compile()
	if err != nil {
		return nil, err
	}
	c := &compiled{source: l.byPath[rootPath], root: root, files: l.files}
	w := c.write(false)
	c.canonical, c.unknownOption = w.out.Bytes(), w.unknownOption
	return c, w.err
}

func (c *compiled) write(shapeOnly bool) *canonicalWriter {
	w := &canonicalWriter{shapeOnly: shapeOnly, memory: Memory{extensions: dynamicpb.NewTypes(c.files)}}
	w.file(c.root, c.source.FileDescriptorProto().GetEdition())
	return w
}

// Serialized returns a stored schema as a FileDescriptorProto in base64, with its nested messages in protoc's order.
//
// The file is named "default", as at Confluent's registry. Deserializers name each reference after its
// import themselves, so the name only has to differ from those.
func Serialized(in format.Input) (string, error) {
	return serialize(in, func(*descriptorpb.FileDescriptorProto) {})
}

func serialize(in format.Input, edit func(*descriptorpb.FileDescriptorProto)) (string, error) {
	in.Accepted = true
	l := loader{in: in, size: new(format.Size)}
	if _, err := l.compile(); err != nil {
		return "", shorten(err)
	}
	file := l.byPath[rootPath].FileDescriptorProto()
	file.Name = new("default")
	eachOptionList(file.ProtoReflect(), func(optionList) optionList { return nil }) // a client could not interpret them either
	l.dropMissingImports(file)
	edit(file)
	binary, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(file)
	return base64.StdEncoding.EncodeToString(binary), err
}
