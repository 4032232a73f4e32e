package cmd_test

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sources is the syntax of the module, without its tests.
type sources struct {
	t     *testing.T
	files []*sourceFile
	types map[typeName]*typeDecl
}

type sourceFile struct {
	*ast.File
	pkg, path, text string
}

type typeName struct{ pkg, name string }

type typeDecl struct {
	file    *sourceFile
	spec    *ast.TypeSpec
	methods []method          // the exported ones
	aliases map[string]string // the type's name in each public package that has an alias of it
}

type method struct {
	*ast.FuncDecl
	file *sourceFile
}

func parseModule(t *testing.T) *sources {
	t.Helper()
	m := &sources{t: t, types: map[typeName]*typeDecl{}}
	var all []*typeDecl
	for _, p := range packages(t) {
		for _, name := range p.GoFiles {
			f := &sourceFile{pkg: p.ImportPath, path: filepath.Join("..", strings.TrimPrefix(p.ImportPath, module), name)}
			text, err := os.ReadFile(f.path)
			f.text = string(text)
			if err == nil {
				f.File, err = parser.ParseFile(token.NewFileSet(), f.path, text, parser.ParseComments|parser.SkipObjectResolution)
			}
			if err != nil {
				t.Fatal(err)
			}
			m.files = append(m.files, f)
			ast.Inspect(f.File, func(n ast.Node) bool {
				if s, ok := n.(*ast.TypeSpec); ok {
					d := &typeDecl{file: f, spec: s, aliases: map[string]string{}}
					m.types[typeName{f.pkg, s.Name.Name}], all = d, append(all, d)
				}
				_, local := n.(*ast.BlockStmt)
				return !local
			})
		}
	}
	for _, f := range m.files {
		for _, decl := range f.Decls {
			if d, ok := decl.(*ast.FuncDecl); ok && d.Recv != nil && d.Name.IsExported() {
				if owner := m.types[typeName{f.pkg, receiver(d)}]; owner != nil {
					owner.methods = append(owner.methods, method{d, f})
				}
			}
		}
	}
	for _, d := range all {
		if target := m.resolve(d); target != d && d.file.public() && d.spec.Name.IsExported() {
			target.aliases[d.file.pkg] = d.spec.Name.Name
		}
	}
	return m
}

// resolve follows aliases within the module.
func (m *sources) resolve(d *typeDecl) *typeDecl {
	if target := m.types[d.file.typeName(d.spec.Type)]; target != nil && d.spec.Assign.IsValid() {
		return m.resolve(target)
	}
	return d
}

func (d *typeDecl) hasFields() bool {
	s, ok := d.spec.Type.(*ast.StructType)
	return ok && slices.ContainsFunc(s.Fields.List, exported)
}

// exported counts every embedded field, because it may promote exported ones.
func exported(field *ast.Field) bool {
	return len(field.Names) == 0 || slices.ContainsFunc(field.Names, (*ast.Ident).IsExported)
}

// receiver returns the name of a method's type, or "" if that is generic.
func receiver(d *ast.FuncDecl) string {
	t := d.Recv.List[0].Type
	if pointer, ok := t.(*ast.StarExpr); ok {
		t = pointer.X
	}
	if name, ok := t.(*ast.Ident); ok {
		return name.Name
	}
	return ""
}

func (f *sourceFile) public() bool {
	return f.Name.Name != "main" && !strings.Contains(f.pkg, "/internal/")
}

// typeName returns the type that an expression names, or the zero value.
func (f *sourceFile) typeName(e ast.Expr) typeName {
	switch e := e.(type) {
	case *ast.Ident:
		return typeName{f.pkg, e.Name}
	case *ast.SelectorExpr:
		for _, imported := range f.Imports {
			pkg := strings.Trim(imported.Path.Value, `"`)
			if name := cmp.Or(imported.Name, ast.NewIdent(path.Base(pkg))); name.Name == f.edited(e.X.Pos(), e.X.End(), nil) {
				return typeName{pkg, e.Sel.Name}
			}
		}
	}
	return typeName{}
}

// edit replaces a range of a file.
type edit struct {
	start, end token.Pos
	text       string
}

// edited returns a range of the file with edits applied. The edits must not overlap.
func (f *sourceFile) edited(start, end token.Pos, edits []edit) (text string) {
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Compare(a.start, b.start) })
	for _, e := range append(edits, edit{start: end}) {
		text += f.text[start-f.FileStart:e.start-f.FileStart] + e.text
		start = e.end
	}
	return text
}
