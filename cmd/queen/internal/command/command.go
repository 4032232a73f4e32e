// Package command parses and runs a command line. Call Run with a kong grammar whose
// commands have a Run(*Env) error method. It validates the arguments, runs the selected
// command, prints any error and returns the exit code.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"queenmq/cmd/queen/internal/secret"
	"queenmq/cmd/queen/internal/terminal"
)

// Env is the process environment that a command runs in.
type Env struct {
	Ctx      context.Context // canceled by the first SIGINT or SIGTERM; see also BecomeService
	Stdin    io.Reader
	Stdout   io.Writer
	Stderr   io.Writer
	Terminal bool // whether Stdout is a terminal
	Log      *slog.Logger
	Version  string // the version of this binary

	// These are nil for a command that does not own the process.
	ExitHooks *ExitHooks
	OnService func() // called by BecomeService

	// Messages writes to Stderr without the passwords in arguments and variables. Run sets it.
	Messages *secret.Writer
}

// WantsJSON reports whether a value of --output selects JSON.
func (env *Env) WantsJSON(output string) bool {
	return output == "json" || output == "auto" && !env.Terminal
}

// Run parses args into grammar, runs the selected command and returns the exit code.
func Run(env *Env, grammar any, args []string) int {
	env.Messages = secret.NewWriter(env.Stderr, slices.Concat(args, os.Environ()))
	exited := -1
	parser, err := NewParser(grammar, env, func(code int) { exited = code }, withoutOtherCommands(grammar, args)...)
	if err != nil {
		env.report(err.Error())
		return ExitFailed
	}
	if len(args) == 0 {
		parser.Stdout = env.Stderr
		_, _ = parser.Parse([]string{"--help"}) // prints the help, then reports the missing command
		return ExitUsage
	}
	for i, arg := range args {
		if !utf8.ValidString(arg) { // the parser would replace its bytes silently
			env.report(fmt.Sprintf("argument %d is not UTF-8: %s; to push binary data, pipe it to queen push --bytes", i+1, terminal.Escape(env.Messages.Hide(arg))))
			return ExitUsage
		}
	}
	parsed, err := parser.Parse(args)
	if exited >= 0 { // --help
		return exited
	}
	if err != nil {
		env.report(withoutContent(err, args) + usageHint(err))
		return ExitUsage
	}
	if err := errors.Join(checkSingleDash(parsed), checkEmpty(parsed), checkRepeated(parsed), checkUnused(parsed)); err != nil {
		env.report(err.Error())
		return ExitUsage
	}
	if err := parsed.Run(env); err != nil {
		env.report(err.Error())
		var exit *ExitError
		if errors.As(err, &exit) {
			return exit.Code
		}
		return ExitFailed
	}
	return 0
}

const pemStart = "-----BEGIN"

// secretFileFlag matches the flags that name a file with a secret.
var secretFileFlag = regexp.MustCompile(`^--[a-z-]+-(file|keys?)$`)

// withoutContent returns the text of a parse error, unless that quotes a key or a password. The
// parser takes a value that starts with a dash, as PEM does, for a flag.
func withoutContent(err error, args []string) string {
	for i, arg := range args {
		misplaced := i > 0 && secretFileFlag.MatchString(args[i-1]) && len(arg) > 2 && arg[0] == '-' && arg[1] != '-'
		if misplaced && strings.Contains(err.Error(), arg) || strings.Contains(arg, pemStart) && strings.Contains(err.Error(), pemStart) {
			return fmt.Sprintf("argument %d looks like the content of a file rather than a path, so it is not shown; "+
				"write the content to a file, and give the path of that file", i+1)
		}
	}
	return err.Error()
}

// report prints an error, which may quote untrusted text.
func (env *Env) report(text string) {
	fmt.Fprintln(env.Stderr, "queen:", terminal.EscapeLines(env.Messages.Hide(text)))
}

// usageHint returns a suffix for a parse error that points to the cause or to --help. It matches
// the text, because kong has one type for all of its errors.
func usageHint(err error) string {
	var parse *kong.ParseError
	if !errors.As(err, &parse) {
		return ""
	}
	for _, flag := range parse.Context.Flags() { // a variable may have been meant for another command
		for _, env := range flag.Envs {
			if value, ok := os.LookupEnv(env); ok && strings.HasPrefix(err.Error(), "--"+flag.Name+" must be one of ") {
				return fmt.Sprintf("; note that %s is set to %q", env, value)
			}
		}
	}
	if strings.HasPrefix(err.Error(), "unexpected argument ") && secret.In(err.Error()) {
		return "; a URL needs its flag, such as --database-url or --url"
	}
	if node := parse.Context.Selected(); node != nil {
		return "; see queen " + node.Path() + " --help"
	}
	if strings.HasPrefix(err.Error(), "unknown flag ") {
		return "; flags go after the command: queen COMMAND --FLAG; see queen --help"
	}
	return "; see queen --help"
}

// checkSingleDash rejects -g=NAME and -group. The parser would take them for -g with the values "=NAME" and "roup".
func checkSingleDash(parsed *kong.Context) error {
	for _, at := range parsed.Path {
		if at.Flag == nil || at.Flag.Short == 0 {
			continue
		}
		short, long := "-"+string(at.Flag.Short), "-"+at.Flag.Name
		for _, arg := range parsed.Args {
			if arg == "--" {
				break
			}
			if name, value, _ := strings.Cut(arg, "="); name == long || name == short && value != "" { // -K= names the separator "="
				return fmt.Errorf("%s is written wrongly: use -%s VALUE, or %s VALUE with a space", name, long, short)
			}
		}
	}
	return nil
}

// checkRepeated rejects a second value for a flag that is tagged once:"". The last value would win, although
// the user may expect both to narrow what a command changes.
func checkRepeated(parsed *kong.Context) error {
	given := map[*kong.Flag]bool{}
	for _, at := range parsed.Path {
		if at.Flag == nil || !at.Flag.Tag.Has("once") {
			continue
		}
		if given[at.Flag] {
			return fmt.Errorf("--%s is given twice, but takes one value: run the command once for each", at.Flag.Name)
		}
		given[at.Flag] = true
	}
	return nil
}

// checkEmpty rejects empty string arguments, which usually come from an unset shell
// variable. Treating an empty ID, lease or group as absent would silently change what the
// command does. Fields tagged empty:"" are exempt.
func checkEmpty(parsed *kong.Context) error {
	for _, at := range parsed.Path {
		v := at.Positional
		if at.Flag != nil {
			v = at.Flag.Value
		}
		if v == nil || v.Target.Kind() != reflect.String || v.Target.Len() > 0 || v.Tag.Has("empty") {
			continue
		}
		if at.Flag == nil {
			return fmt.Errorf("%s is empty: give it a value", v.ShortSummary())
		}
		return fmt.Errorf("%s is empty: give it a value, or omit it", v.ShortSummary())
	}
	return nil
}

// NewParser returns the parser for grammar. It calls exit after --help or --version.
func NewParser(grammar any, env *Env, exit func(int), options ...kong.Option) (*kong.Kong, error) {
	return kong.New(grammar, append(options,
		kong.Name("queen"),
		kong.Description("A Kafka-protocol broker and an HTTP queue with exact deduplication over PostgreSQL."),
		kong.Writers(env.Stdout, env.Stderr),
		kong.Bind(env),
		kong.Exit(exit),
		kong.PostBuild(useSharedParsers),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true, WrapUpperBound: 100}),
	)...)
}
