package command

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/alecthomas/kong"
)

// Help is the command that shows the help of another command.
type Help struct {
	Command []string `arg:"" optional:"" help:"Command to describe, such as topic create."`
}

// Run prints the same text as --help.
func (h *Help) Run(parsed *kong.Context) error {
	target, err := kong.Trace(parsed.Kong, h.Command)
	if err := cmp.Or(err, target.Error); err != nil {
		return Exit(ExitUsage, fmt.Errorf("%w; see queen help", err))
	}
	return target.PrintUsage(false)
}

var errMisplacedURL = errors.New("does not take a URL or connection string with a password; " +
	"a database's belongs in --database-url, and a broker's in --url")

// takesPassword reports whether a flag or argument may hold a URL with a password. That is true of
// URLs and of a request's data. Any other value is refused before it is parsed, because a parser
// may quote a piece of it, and a directory would get the password as its name.
func takesPassword(v *kong.Value) bool {
	t := v.Target.Type()
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	switch {
	case v.Tag.PlaceHolder == "URL", v.Tag.PlaceHolder == "SOURCE":
		return true
	case len(v.Tag.Envs) > 0, t.Kind() != reflect.String, v.Enum != "":
		return false
	}
	return v.Name != "file" && v.Name != "operation" && !slices.Contains([]string{"FILE", "DIR"}, v.Tag.PlaceHolder)
}
