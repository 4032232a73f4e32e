package cmd_test

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// go doc does not follow an alias or a field into an internal package. So every struct with exported
// fields that a promised declaration exposes must be defined in a public package, such as queentype.
func TestGoDocShowsTheFieldsOfPromisedTypes(t *testing.T) {
	t.Parallel()
	all, listed := &declarations{t: t, listed: map[string]goPackage{}, checked: map[string]*types.Package{}}, packages(t)
	for _, p := range listed {
		all.listed[p.ImportPath] = p
	}
	seen := map[types.Type]bool{}
	for path, unpromised := range map[string]string{"queen": "Services", "queen/schemaregistry": "Registry"} {
		pkg, _ := all.Import(module + path)
		seen[pkg.Scope().Lookup(unpromised).Type()] = true
	}
	for _, path := range promisedPackages(t) {
		pkg, _ := all.Import(path)
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) {
				visitExposed(pkg.Scope().Lookup(name).Type(), seen, func(named *types.Named) {
					if hasExportedFields(named) && isInternal(named.Obj().Pkg().Path()) {
						t.Errorf("%s.%s exposes %s, whose fields go doc does not show: move it to a public package", pkg.Path(), name, named)
					}
				})
			}
		}
	}
	if len(seen) < 1000 {
		t.Errorf("%d types were found: that cannot be all", len(seen))
	}
}

func TestEveryImportablePackageIsPromisedOrSaysThatItIsNot(t *testing.T) {
	t.Parallel()
	promised := promisedPackages(t)
	for _, p := range packages(t) {
		name := strings.TrimPrefix(p.ImportPath, module)
		onlyTests := covers("compat", name) || name == "cmd" || name == "cmd/queen/packaging"
		if p.Name == "main" || onlyTests || isInternal(name) || slices.Contains(promised, p.ImportPath) {
			continue
		}
		if !slices.ContainsFunc(p.GoFiles, func(file string) bool {
			text, _ := os.ReadFile(filepath.Join("..", name, file))
			return strings.Contains(strings.ReplaceAll(string(text), "\n// ", " "), "It is for Queen's own packages, and may change in any release.")
		}) {
			t.Errorf("%s is not in docs/go.md: move it under internal, or say in its comment that it may change", name)
		}
	}
}

// promisedPackages returns the packages in the tables of docs/go.md.
func promisedPackages(t *testing.T) (paths []string) {
	t.Helper()
	page, err := os.ReadFile("../docs/go.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile("(?m)(?:^\\||`,) `(queenmq/[a-z0-9/]+)").FindAllStringSubmatch(string(page), -1) {
		paths = append(paths, m[1])
	}
	return paths
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

func hasExportedFields(named *types.Named) bool {
	if s, ok := named.Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			if field.Exported() {
				return true
			}
		}
	}
	return false
}

// visitExposed visits the named types that a program can reach from typ, except those already seen.
func visitExposed(typ types.Type, seen map[types.Type]bool, visit func(*types.Named)) {
	if seen[typ] {
		return
	}
	seen[typ] = true
	var next []types.Type
	var members []types.Object
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		visit(typ)
		next = append(next, typ.Underlying())
		for method := range typ.Methods() {
			members = append(members, method)
		}
	case *types.Interface:
		for method := range typ.Methods() {
			members = append(members, method)
		}
	case *types.Struct:
		for field := range typ.Fields() {
			if field.Exported() || field.Embedded() {
				next = append(next, field.Type())
			}
		}
	case *types.Signature:
		next = append(next, typ.Params(), typ.Results())
	case *types.Tuple:
		for v := range typ.Variables() {
			next = append(next, v.Type())
		}
	case *types.Map:
		next = append(next, typ.Key(), typ.Elem())
	case interface{ Elem() types.Type }:
		next = append(next, typ.Elem())
	}
	for _, member := range members {
		if member.Exported() {
			next = append(next, member.Type())
		}
	}
	for _, typ := range next {
		visitExposed(typ, seen, visit)
	}
}

// declarations type-checks the module without function bodies and without other modules, so that
// nothing has to be compiled. The types of other modules are invalid.
type declarations struct {
	t       *testing.T
	listed  map[string]goPackage
	checked map[string]*types.Package
}

func (d *declarations) Import(path string) (*types.Package, error) {
	if !strings.HasPrefix(path, module) {
		return nil, errors.ErrUnsupported
	}
	if d.checked[path] == nil {
		positions := token.NewFileSet()
		var files []*ast.File
		for _, name := range d.listed[path].GoFiles {
			file, err := parser.ParseFile(positions, filepath.Join("..", strings.TrimPrefix(path, module), name), nil, parser.SkipObjectResolution)
			if err != nil {
				d.t.Fatal(err)
			}
			files = append(files, file)
		}
		config := types.Config{Importer: d, IgnoreFuncBodies: true, Error: func(error) {}}
		d.checked[path], _ = config.Check(path, positions, files, nil) // fails for the missing imports
	}
	return d.checked[path], nil
}
