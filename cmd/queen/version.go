package main

import (
	"cmp"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"

	"github.com/alecthomas/kong"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen"
)

// The linker can set both; see the Makefile.
var (
	version = queen.Version
	commit  string
)

type versionCommand struct{}

// Run prints the version.
func (*versionCommand) Run(env *command.Env) error { return printVersion(env.Stdout) }

// versionFlag implements --version.
type versionFlag bool

// BeforeReset is the kong hook that prints the version before other flags are validated.
func (versionFlag) BeforeReset(parser *kong.Kong) error {
	err := printVersion(parser.Stdout)
	parser.Exit(0)
	return err
}

func printVersion(w io.Writer) error {
	line := fmt.Sprintf("queen %s %s/%s %s", version, runtime.GOOS, runtime.GOARCH, runtime.Version())
	if c := cmp.Or(commit, stampedCommit()); c != "" {
		line += " commit " + c
	}
	_, err := fmt.Fprintln(w, line)
	return err
}

// stampedCommit returns the commit that go build recorded, in the form of git describe, or "".
func stampedCommit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	var revision, dirty string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = fmt.Sprintf("%.7s", s.Value)
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "-dirty"
		}
	}
	if revision == "" {
		return ""
	}
	return revision + dirty
}
