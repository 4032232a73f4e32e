package cmd_test

import (
	"bytes"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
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

func TestLibraryAndCommandLineFollowTheSameRedirects(t *testing.T) {
	t.Parallel()
	library, libraryErr := os.ReadFile("../queen/internal/redirect/redirect.go")
	command, commandErr := os.ReadFile("queen/internal/redirect/redirect.go")
	if err := errors.Join(libraryErr, commandErr); err != nil || !bytes.Equal(library, command) {
		t.Errorf("copy queen/internal/redirect/redirect.go to cmd/queen/internal/redirect (error: %v)", err)
	}
}
