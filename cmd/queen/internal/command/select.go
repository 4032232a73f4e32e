package command

import (
	"cmp"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
)

// withoutOtherCommands leaves the commands that args do not name out of the parser. Building the flags of all
// commands takes longer than most commands run. It returns no option unless the first argument is a command.
func withoutOtherCommands(grammar any, args []string) []kong.Option {
	root := reflect.TypeOf(grammar).Elem()
	var others []string
	named := false
	for _, field := range reflect.VisibleFields(root) {
		if _, isCommand := field.Tag.Lookup("cmd"); !isCommand {
			continue
		}
		name := cmp.Or(field.Tag.Get("name"), strings.ToLower(field.Name))
		if len(args) > 0 && name == args[0] {
			named = field.Type != reflect.TypeFor[Help]() // which describes the others
		} else {
			others = append(others, field.Name)
		}
	}
	if !named {
		return nil
	}
	return []kong.Option{kong.IgnoreFields("^" + root.Name() + `\.(` + strings.Join(others, "|") + ")$")}
}

// wholeModel returns all commands of the grammar that parsed was built from.
func wholeModel(parsed *kong.Context) (*kong.Application, error) {
	parser, err := NewParser(reflect.New(parsed.Model.Target.Type()).Interface(), &Env{}, func(int) {})
	if err != nil {
		return nil, err
	}
	return parser.Model, nil
}
