package schemafile

import (
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"

	"queenmq/cmd/queen/internal/schemaclient"
)

// MessageAfterMap returns the name of a nested message that follows a map, or "". Clients disagree on the index of such
// a message. Call it only for a file that the registry has accepted, because it applies no limits.
func (f *File) MessageAfterMap() (name string) {
	if f.schema.Type != schemaclient.Protobuf {
		return ""
	}
	tree, err := parser.Parse(f.Path, strings.NewReader(f.schema.Text), reporter.NewHandler(nil))
	if err != nil {
		return ""
	}
	_ = ast.Walk(tree, &ast.SimpleVisitor{DoVisitMessageNode: func(message *ast.MessageNode) error {
		afterMap := false
		for _, member := range message.Decls {
			_, isMap := member.(*ast.MapFieldNode)
			afterMap = afterMap || isMap
			if nested, ok := member.(*ast.MessageNode); ok && afterMap && name == "" {
				name = message.Name.Val + "." + nested.Name.Val
			}
		}
		return nil
	}})
	return name
}
