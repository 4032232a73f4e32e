package cmd_test

import (
	"flag"
	"go/ast"
	"go/format"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite golden files")

// go doc does not follow an alias. So the comment of each public alias ends with a generated
// copy of the type's exported fields and methods. Every internal struct that the public
// declarations mention needs such an alias.
func TestGoDocShowsTheFieldsOfPublicTypes(t *testing.T) {
	t.Parallel()
	m := parseModule(t)
	for _, f := range m.files {
		if !f.public() {
			continue
		}
		var edits []edit
		for _, decl := range f.Decls {
			switch d := decl.(type) {
			case *ast.FuncDecl:
				if d.Name.IsExported() && (d.Recv == nil || ast.IsExported(receiver(d))) {
					m.publicText(f, d.Type, f.pkg) // reports the types without a public name
				}
			case *ast.GenDecl:
				edits = append(edits, m.documentTypes(f, d)...)
			}
		}
		switch want := f.edited(f.FileStart, f.FileEnd, edits); {
		case want == f.text:
		case *update:
			if err := os.WriteFile(f.path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		default:
			t.Errorf("%s: the comment of an alias does not show the current fields; run make golden", f.path)
		}
	}
	out, err := exec.CommandContext(t.Context(), "go", "doc", module+"queen.Popped").Output()
	if err != nil || !strings.Contains(string(out), " []StoredMessage") {
		t.Errorf("go doc queen.Popped: %v\n%s", err, out)
	}
}

// documentTypes returns the edits that update the comments of the aliases in d.
func (m *sources) documentTypes(f *sourceFile, d *ast.GenDecl) (edits []edit) {
	for _, spec := range d.Specs {
		s, ok := spec.(*ast.TypeSpec)
		if !ok || !s.Name.IsExported() {
			continue
		}
		declared := m.types[typeName{f.pkg, s.Name.Name}]
		target := m.resolve(declared)
		if target == declared {
			m.publicText(f, s.Type, f.pkg)
			continue
		}
		block := m.definition(s.Name.Name, target, f.pkg)
		if block == "" {
			continue
		}
		if d.Doc == nil || d.Lparen.IsValid() {
			m.t.Errorf("%s: declare %s on its own, with a comment", f.path, s.Name)
			continue
		}
		comment, _, _ := strings.Cut(f.edited(d.Doc.Pos(), d.Doc.End(), nil), "\n//\n//\ttype "+s.Name.Name+" ")
		comment += "\n//"
		for line := range strings.Lines(block) {
			comment += strings.TrimRight("\n//\t"+line, "\t\n")
		}
		edits = append(edits, edit{d.Doc.Pos(), d.Doc.End(), comment})
	}
	return edits
}

// definition prints a type and its methods as package from exports them. It returns "" for a
// type without exported fields and methods.
func (m *sources) definition(name string, d *typeDecl, from string) string {
	if !d.hasFields() && len(d.methods) == 0 {
		return ""
	}
	text := "type " + name + " " + m.publicText(d.file, d.spec.Type, from) + "\n"
	for _, method := range d.methods {
		text += "\n"
		if method.Doc != nil {
			text += method.file.edited(method.Doc.Pos(), method.Doc.End(), nil) + "\n"
		}
		pointer := strings.Repeat("*", strings.Count(method.file.edited(method.Recv.Pos(), method.Recv.End(), nil), "*"))
		signature := &ast.FuncType{Params: method.Type.Params, Results: method.Type.Results} // starts at the parameters
		text += "func (" + pointer + name + ") " + method.Name.Name + m.publicText(method.file, signature, from) + "\n"
	}
	formatted, err := format.Source([]byte(text))
	if err != nil {
		m.t.Fatalf("%v:\n%s", err, text)
	}
	return string(formatted)
}

// publicText returns the source of a type or signature without its unexported fields, and with
// the names that package from has for the types. It reports an internal struct that has none.
func (m *sources) publicText(f *sourceFile, node ast.Node, from string) string {
	var edits []edit
	hidden := map[ast.Node]bool{}
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.StructType:
			end := n.Fields.Opening + 1
			for _, field := range n.Fields.List {
				start := end
				end = field.End()
				if field.Comment != nil {
					end = field.Comment.End()
				}
				hidden[field] = !exported(field)
				if hidden[field] {
					edits = append(edits, edit{start, end, ""})
				}
			}
		case *ast.Field:
			for _, name := range n.Names {
				hidden[name] = true
			}
		case *ast.Ident, *ast.SelectorExpr:
			d := m.types[f.typeName(n.(ast.Expr))]
			if d == nil || hidden[n] {
				return false
			}
			target := m.resolve(d)
			if name, ok := target.aliases[from]; ok {
				edits = append(edits, edit{n.Pos(), n.End(), name})
			} else if !target.file.public() && target.hasFields() && len(target.aliases) == 0 {
				m.t.Errorf("%s: package %s exposes %s, whose fields go doc cannot reach: add an alias", f.path, from, target.spec.Name)
			}
			return false
		}
		return !hidden[n]
	})
	return f.edited(node.Pos(), node.End(), edits)
}
