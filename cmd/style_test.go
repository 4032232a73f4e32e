package cmd_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// A reader skims the header of an if or a switch for its condition, and misses an assignment or a
// call there.
func TestHeadersOnlyDeclare(t *testing.T) {
	t.Parallel()
	for _, path := range goFiles(t) {
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			var header ast.Stmt
			switch s := node.(type) {
			case *ast.IfStmt:
				header = s.Init
			case *ast.SwitchStmt:
				header = s.Init
			}
			if a, ok := header.(*ast.AssignStmt); header != nil && (!ok || a.Tok != token.DEFINE) {
				t.Errorf("%s: move this statement to a line of its own", positions.Position(header.Pos()))
			}
		}
	}
}
