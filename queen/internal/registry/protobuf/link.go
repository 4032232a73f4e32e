package protobuf

import (
	"errors"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// link resolves the names and options of a file whose imports are linked, and validates it.
func (l *loader) link(file *protoFile) (_ protoreflect.FileDescriptor, err error) {
	descriptor := file.FileDescriptorProto()
	var imports linker.Files
	for _, path := range descriptor.Dependency {
		imports = append(imports, l.byPath[path].linked)
	}
	isNew := descriptor.GetName() == rootPath && !l.in.Accepted
	if isNew {
		if err := validateText(file.AST()); err != nil {
			return nil, err
		}
	}
	switch {
	case file.builtIn != nil:
		file.linked, err = linker.NewFile(file.builtIn, imports)
		return file.builtIn, err
	case l.simplify, isNew && descriptor.GetEdition() < descriptorpb.Edition_EDITION_2024:
		file.linked, err = l.linkStrictly(file.Result, imports)
	default: // The linker lacks some options of edition 2024, and those from an "import option".
		file.linked, err = l.linkLeniently(file.Result, imports)
	}
	if err != nil {
		return nil, err
	}
	return protodesc.NewFile(descriptor, l.files)
}

func (l *loader) linkStrictly(file parser.Result, imports linker.Files) (linker.File, error) {
	handler := reporter.NewHandler(nil)
	linked, err := linker.Link(file, imports, &l.symbols, handler)
	if err != nil {
		return nil, err
	}
	if _, err := options.InterpretOptions(linked, handler); err != nil {
		return nil, err
	}
	linked.RemoveAST() // or each warning about similar names would scan its line for the column
	// Confluent's registry lets fields share a JSON name, and Connect registers such a schema for the columns ownerId and owner_id.
	err = linked.ValidateOptions(tolerate("JSON name of field"), &l.symbols)
	if errors.Is(err, reporter.ErrInvalidSource) {
		return linked, nil
	}
	return linked, err
}

// linkLeniently leaves options and defaults uninterpreted if they are unknown or invalid.
func (l *loader) linkLeniently(file parser.Result, imports linker.Files) (linker.File, error) {
	linked, err := linker.Link(file, imports, &l.symbols, tolerate("unknown extension"))
	if err != nil && !errors.Is(err, reporter.ErrInvalidSource) {
		return nil, err
	}
	_, err = options.InterpretOptionsLenient(linked)
	return linked, err
}

// validateText applies the rules of protoc, but allows "option map_entry", with which Confluent's Java code spells out a map.
func validateText(tree *ast.FileNode) error {
	if tree == nil {
		return nil
	}
	_, err := parser.ResultFromAST(tree, true, tolerate("map_entry option"))
	if errors.Is(err, reporter.ErrInvalidSource) {
		return nil
	}
	return err
}

// tolerate returns a handler that continues after errors with a phrase. If there are no others, the result is reporter.ErrInvalidSource.
func tolerate(phrase string) *reporter.Handler {
	return reporter.NewHandler(reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		if strings.Contains(err.Unwrap().Error(), phrase) {
			return nil
		}
		return err
	}, nil))
}
