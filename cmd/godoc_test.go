package cmd_test

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// go doc does not follow an alias or a field into an internal package. So every struct with exported
// fields that a public declaration exposes must be defined in a public package, such as queentype.
func TestGoDocShowsTheFieldsOfPublicTypes(t *testing.T) {
	t.Parallel()
	seen := map[types.Type]bool{}
	for _, pkg := range publicPackages(t) {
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

// publicPackages returns the declarations of the packages that other modules can import.
func publicPackages(t *testing.T) (public []*types.Package) {
	t.Helper()
	all := &declarations{t: t, listed: map[string]goPackage{}, checked: map[string]*types.Package{}}
	listed := packages(t)
	for _, p := range listed {
		all.listed[p.ImportPath] = p
	}
	for _, p := range listed {
		if p.Name != "main" && !isInternal(p.ImportPath) {
			pkg, _ := all.Import(p.ImportPath)
			public = append(public, pkg)
		}
	}
	return public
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
