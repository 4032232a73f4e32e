package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"queenmq/queen/internal/registry/format"
)

// lookupsMax limits the work of linking. The linker may look for a type name below each part of the
// file's package, in each import. It visits a public import once for each path to it, so a few
// files can make billions of lookups.
const lookupsMax = 5_000_000

var errTooManyLookups = format.Limitf("linking it could take more than %d lookups of type names; use fewer imports, above all public ones", lookupsMax)

// load parses a file and its imports, and appends them to l.ordered.
func (l *loader) load(path string) (*protoFile, error) {
	switch file, seen := l.byPath[path]; {
	case file != nil:
		return file, nil
	case seen:
		return nil, fmt.Errorf("its imports form a cycle through %.200q", path)
	}
	l.byPath[path] = nil
	file, err := l.find(path)
	if err != nil {
		return nil, err
	}
	if err := l.loadImports(file); err != nil {
		return nil, err
	}
	l.byPath[path], l.ordered = file, append(l.ordered, file)
	return file, nil
}

// reach counts the files and definitions that a search through imports visits, with repetitions.
type reach struct{ files, definitions int }

func (r *reach) add(other reach) {
	r.files += other.files
	r.definitions += other.definitions
}

// loadImports loads the imports of a file, and counts its lookups in them.
func (l *loader) loadImports(file *protoFile) error {
	descriptor := file.FileDescriptorProto()
	file.exported = reach{1, countDefinitions(descriptor) + file.otherNames}
	file.visible = file.exported
	public := slices.Sorted(slices.Values(descriptor.PublicDependency))
	for i, path := range descriptor.Dependency {
		imported, err := l.load(path)
		if err != nil {
			return err
		}
		if imported.missing != nil && descriptor.GetName() == rootPath && !l.in.Accepted && !l.simplify {
			return imported.missing
		}
		file.visible.add(imported.exported)
		if file.visible.files > lookupsMax {
			return errTooManyLookups
		}
		if _, isPublic := slices.BinarySearch(public, int32(i)); isPublic {
			file.exported.add(imported.exported)
		}
	}
	l.lookups += file.visible.files * (1 + countCandidates(descriptor, file.otherNames))
	if l.lookups > lookupsMax {
		return errTooManyLookups
	}
	return nil
}

// find returns a parsed file. It never reads from disk. A missing file is empty, because Confluent's registry
// accepts an import without a reference if only options need it.
func (l *loader) find(path string) (*protoFile, error) {
	if path == rootPath {
		return l.parse(path, l.in.Text)
	}
	if builtIn := builtInProto(path); builtIn != nil {
		return &protoFile{Result: parser.ResultWithoutAST(protodesc.ToFileDescriptorProto(builtIn)), builtIn: builtIn}, nil
	}
	for _, reference := range slices.Backward(l.in.References) {
		if reference.Name == path {
			return l.parse(path, reference.Text)
		}
	}
	if text, found := confluentImports[path]; found {
		return l.parse(path, text)
	}
	missing := fmt.Errorf(`the import %.200q is not among its references; register that file under a subject, `+
		`and add {"name": %.200[1]q, "subject": SUBJECT, "version": VERSION} to "references"`, path)
	l.missingFiles++
	if l.missingFiles > format.ReferencesMax {
		return nil, missing
	}
	return &protoFile{Result: parser.ResultWithoutAST(&descriptorpb.FileDescriptorProto{Name: &path}), missing: missing}, nil
}

// missingImport returns the error of a file's first missing import, or nil.
func (l *loader) missingImport(file *protoFile) error {
	for _, path := range file.FileDescriptorProto().Dependency {
		if err := l.byPath[path].missing; err != nil {
			return err
		}
	}
	return nil
}

// dropMissingImports removes the imports that a client could not resolve.
func (l *loader) dropMissingImports(file *descriptorpb.FileDescriptorProto) {
	for i, path := range slices.Backward(file.Dependency) {
		if l.byPath[path].missing == nil {
			continue
		}
		file.Dependency = slices.Delete(file.Dependency, i, i+1)
		for _, positions := range []*[]int32{&file.PublicDependency, &file.WeakDependency} {
			*positions = slices.DeleteFunc(*positions, func(p int32) bool { return int(p) == i })
			for j, p := range *positions {
				if int(p) > i {
					(*positions)[j]--
				}
			}
		}
	}
}

// countCandidates returns how many full names the linker may try for the types of a file's fields, and for its other names.
func countCandidates(file *descriptorpb.FileDescriptorProto, otherNames int) (n int) {
	scopes := 2 + strings.Count(file.GetPackage(), ".")
	add := func(typeName string) {
		if strings.HasPrefix(typeName, ".") {
			n++
		} else if typeName != "" {
			n += scopes
		}
	}
	eachMessage(file.MessageType, func(message *descriptorpb.DescriptorProto) {
		for _, field := range message.Field {
			add(field.GetTypeName())
		}
	})
	return n + scopes*otherNames
}
