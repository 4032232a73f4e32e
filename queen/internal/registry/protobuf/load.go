package protobuf

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"queenmq/queen/internal/registry/format"
)

// rootPath names the schema itself, among its references.
const rootPath = "(schema)"

// loader compiles a schema and its imports. It checks the limits of all files before it links the first.
type loader struct {
	in       format.Input
	size     *format.Size
	simplify bool // keeps only what decoding needs

	byPath       map[string]*protoFile // nil for a file whose imports are being loaded
	ordered      []*protoFile          // each after its imports
	lookups      int
	missingFiles int
	work         linkWork
	symbols      linker.Symbols
	files        *protoregistry.Files
}

type protoFile struct {
	parser.Result
	builtIn      protoreflect.FileDescriptor // set for Google's files, which are already linked
	linked       linker.File
	hidesEntries bool                                   // see Types
	spelledOut   map[*descriptorpb.DescriptorProto]bool // the entry types with "option map_entry"
	missing      error                                  // set for an import without a reference, which stands for an empty file
	otherNames   int                                    // the names that its options, extensions and methods refer to
	visible      reach                                  // from within this file
	exported     reach                                  // from a file that imports this one
}

// compile returns the schema's own file, and leaves all files in l.files.
func (l *loader) compile() (_ protoreflect.FileDescriptor, err error) {
	defer recoverAsError(&err)
	l.byPath, l.files = map[string]*protoFile{}, new(protoregistry.Files)
	if _, err := l.load(rootPath); err != nil {
		return nil, err
	}
	for _, file := range l.ordered {
		linked, err := l.link(file)
		if err != nil {
			return nil, cmp.Or(l.missingImport(file), err)
		}
		if err := l.files.RegisterFile(linked); err != nil {
			return nil, err
		}
	}
	return l.files.FindFileByPath(rootPath)
}

// recoverAsError is deferred around the libraries, which panic on some descriptors that no compiler would write.
func recoverAsError(err *error) {
	if fault := recover(); fault != nil {
		*err = fmt.Errorf("it cannot be compiled (%.200v); check it with protoc", fault)
	}
}

// parse parses one file, applies the limits, and prepares it for linking.
func (l *loader) parse(path, text string) (*protoFile, error) {
	parsed, err := parseProto(path, text, l.size)
	if err != nil {
		return nil, err
	}
	file, descriptor := &protoFile{Result: parsed, spelledOut: map[*descriptorpb.DescriptorProto]bool{}}, parsed.FileDescriptorProto()
	if err := checkProtoFile(descriptor, l.size); err != nil {
		return nil, err
	}
	eachMessage(descriptor.MessageType, file.nameEntries)
	if l.simplify {
		eachMessage(descriptor.MessageType, func(message *descriptorpb.DescriptorProto) {
			file.hidesEntries = file.hidesEntries || parsed.AST() != nil && message.GetOptions().GetMapEntry()
			l.work.addOneofs(message)
		})
		simplifyProto(descriptor)
		file.Result = parser.ResultWithoutAST(descriptor)
		return file, l.work.checkComparisons()
	}
	if err := l.work.add(file, l.size); err != nil {
		return nil, err
	}
	addMetaImport(descriptor)
	return file, nil
}

// parseProto parses a .proto file, or a descriptor in base64, as some clients register it.
func parseProto(path, text string, size *format.Size) (parser.Result, error) {
	binary, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return parseProtoText(path, text, size)
	}
	if err := checkDescriptorBytes(binary); err != nil {
		return nil, err
	}
	file := new(descriptorpb.FileDescriptorProto)
	if proto.Unmarshal(binary, file) != nil {
		return parseProtoText(path, text, size)
	}
	file.Name, file.SourceCodeInfo, file.OptionDependency = &path, nil, nil
	eachMessage(file.MessageType, addJSONNames)
	return parser.ResultWithoutAST(file), nil
}

func parseProtoText(path, text string, size *format.Size) (parser.Result, error) {
	tokens, err := scanProto(text, size)
	if err != nil {
		return nil, err
	}
	text, edition, err := lowerEdition(text, tokens)
	if err != nil {
		return nil, err
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(path, strings.NewReader(text), handler)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ResultFromAST(tree, false, handler) // see validateText
	if err != nil && strings.Contains(err.Error(), "message nesting depth") {
		return nil, format.Limitf("%v; move the inner messages to the top level", err)
	}
	if err != nil {
		return nil, err
	}
	file := parsed.FileDescriptorProto()
	file.Edition = cmp.Or(edition, file.Edition)
	return parsed, nil
}
