package store

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestAnUnknownStatementPanicsAtStartup(t *testing.T) {
	t.Parallel()
	defer func() {
		if got, _ := recover().(string); !strings.Contains(got, "no statement named unknown") {
			t.Errorf("the panic is %q", got)
		}
	}()
	statement("unknown", kindRead, poolRead, "test")
}

// This test reads the source, so it also covers the calls that no other test makes. It cannot check arguments that
// are put together at run time, as those of an append are. bind checks them in each call.
func TestEachStatementIsUsedWithItsParameters(t *testing.T) {
	t.Parallel()
	fset, names := token.NewFileSet(), map[string]string{} // the statement of each variable
	ast.Inspect(parseGo(t, fset, "statements.go"), func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok {
			names[spec.Names[0].Name] = stringOf(spec.Values[0].(*ast.CallExpr).Args[0])
		}
		return true
	})
	used := map[string]bool{"replicated": true, "unreplicated": true}
	for _, path := range callerFiles(t) {
		file := parseGo(t, fset, path)
		for _, variable := range statementsIn(file, names) {
			used[variable], used[names[variable]] = true, true
		}
		for _, c := range callsIn(file) {
			for _, variable := range statementsIn(c.statement, names) {
				if want := slices.Sorted(slices.Values(sqlTexts[names[variable]].params)); !slices.Equal(c.params, want) {
					t.Errorf("%s: %s gets %q, want %q", fset.Position(c.statement.Pos()), variable, c.params, want)
				}
			}
		}
	}
	for variable := range names {
		if !used[variable] {
			t.Errorf("nothing uses %s: delete it", variable)
		}
	}
	for name := range sqlTexts {
		if !used[name] {
			t.Errorf("nothing uses the statement %s: delete it", name)
		}
	}
}

// callerFiles lists the source files that may run a statement.
func callerFiles(t *testing.T) []string {
	t.Helper()
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") || path == "statements.go" })
}

func parseGo(t *testing.T, fset *token.FileSet, path string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// statementsIn returns the variables of statements that a piece of source names.
func statementsIn(source ast.Node, names map[string]string) (variables []string) {
	for n := range ast.Preorder(source) {
		if id, ok := n.(*ast.Ident); ok && names[id.Name] != "" {
			variables = append(variables, id.Name)
		}
	}
	return variables
}

// sourceCall is an expression that may name a statement, and the sorted names of the arguments that it gets.
type sourceCall struct {
	statement ast.Expr
	params    []string
}

// callsIn finds the forms f(s, namedArgs{...}), f(s, nil), s.bind(namedArgs{...}) and f(s.text).
func callsIn(file *ast.File) (calls []sourceCall) {
	for n := range ast.Preorder(file) {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) == 0 {
			continue
		}
		if last := call.Args[len(call.Args)-1]; nameOf(last) == "text" {
			calls = append(calls, sourceCall{statement: last})
		}
		before := call.Fun
		for i, arg := range call.Args {
			if params, ok := paramsOf(arg); ok && (i > 0 || nameOf(before) == "bind") {
				calls = append(calls, sourceCall{before, params})
			}
			before = arg
		}
	}
	return calls
}

// paramsOf returns the sorted names in a literal of namedArgs. It also accepts nil.
func paramsOf(e ast.Expr) (params []string, ok bool) {
	list, ok := e.(*ast.CompositeLit)
	if !ok || nameOf(list.Type) != "namedArgs" {
		return nil, nameOf(e) == "nil"
	}
	for _, arg := range list.Elts {
		params = append(params, stringOf(arg.(*ast.CompositeLit).Elts[0]))
	}
	slices.Sort(params)
	return params, true
}

// nameOf returns the last name of x or x.y, and otherwise nothing.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func stringOf(e ast.Expr) (text string) {
	if literal, ok := e.(*ast.BasicLit); ok {
		text, _ = strconv.Unquote(literal.Value) // an empty name fails the test
	}
	return text
}
