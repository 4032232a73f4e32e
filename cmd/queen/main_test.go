package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen"
	"queenmq/store/localpg"
)

// mainVar makes the test binary run main, for tests that need a separate process.
const mainVar = "QUEEN_TEST_MAIN"

var update = flag.Bool("update", false, "rewrite golden files")

func TestMain(m *testing.M) {
	if os.Getenv(mainVar) != "" {
		main()
		return
	}
	_ = os.Setenv("XDG_CONFIG_HOME", "/nonexistent") // ignore the developer's client.yaml
	// Commands reject this variable beside --database-url, so only launch passes it on. Commands that
	// open an existing data directory find its version in PATH.
	if postgresBin != "" {
		_ = os.Unsetenv(localpg.BinDirVar)
		_ = os.Setenv("PATH", postgresBin+string(os.PathListSeparator)+os.Getenv("PATH"))
	}
	os.Exit(m.Run())
}

// postgresBin has the version of PostgreSQL that the tests are asked to use, or is empty.
var postgresBin = os.Getenv(localpg.BinDirVar)

func runQueen(args ...string) (code int, stdout, stderr string) {
	return runQueenWithStdin("", args...)
}

// runQueenWithStdin runs a command line with the given standard input.
func runQueenWithStdin(stdin string, args ...string) (code int, stdout, stderr string) {
	var out, log bytes.Buffer
	code = run(context.Background(), args, strings.NewReader(stdin), &out, &log)
	return code, out.String(), log.String()
}

// HTTP client commands have variables only for --url, --output and login, so that a forgotten
// variable cannot change a request.
func TestEveryFlagHasAVariableAndHelp(t *testing.T) {
	t.Parallel()
	visit(t, func(node *kong.Node) {
		client := slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return f.Name == "url" })
		for _, f := range node.Flags {
			if f.Name == "help" || f.Name == "version" {
				continue
			}
			want := "QUEEN_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
			if f.Name == "yes" || client && !slices.Contains(strings.Fields("url output tls ca client-cert client-key user password-file token-file keystore-password-file truststore-password-file "+
				"schema-registry-ca schema-registry-user schema-registry-password-file schema-registry-token-file"), f.Name) {
				if len(f.Envs) != 0 {
					t.Errorf("%s --%s: variables %v, want none", node.Path(), f.Name, f.Envs)
				}
			} else if len(f.Envs) != 1 || f.Envs[0] != want {
				t.Errorf("%s --%s: variables %v, want %s", node.Path(), f.Name, f.Envs, want)
			}
			if f.Help == "" {
				t.Errorf("%s --%s has no help", node.Path(), f.Name)
			}
		}
	})
}

func TestVersionIsACommandAndAFlag(t *testing.T) {
	t.Parallel()
	code, want, log := runQueen("version")
	if code != 0 || log != "" || !strings.HasPrefix(want, "queen "+queen.Version+" ") {
		t.Fatalf("queen version: code %d, stdout %q, stderr %q", code, want, log)
	}
	for _, args := range [][]string{{"--version"}, {"serve", "--version"}} {
		if code, out, log := runQueen(args...); code != 0 || out != want || log != "" {
			t.Errorf("queen %v: code %d, stdout %q, stderr %q; want 0 and %q", args, code, out, log, want)
		}
	}
}

func TestMigrateDoesNotCreateADatabase(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "q")
	code, out, log := runQueen("migrate", "--data-dir", dir)
	if code != command.ExitFailed || out != "" || !strings.Contains(log, "--database-url") {
		t.Errorf("code %d, stdout %q, stderr %q; want a failure that asks for --database-url", code, out, log)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("data directory: %v, want none made", err)
	}
}

// commandNames lists the paths of all commands, parents before children.
func commandNames(t *testing.T) []string {
	t.Helper()
	var names []string
	visit(t, func(node *kong.Node) {
		if node.Type == kong.CommandNode {
			names = append(names, strings.TrimPrefix(node.FullPath(), "queen "))
		}
	})
	return names
}

func visit(t *testing.T, each func(*kong.Node)) {
	t.Helper()
	parser, err := command.NewParser(&commandLine{}, &command.Env{Stdout: io.Discard, Stderr: io.Discard}, func(int) {})
	if err != nil {
		t.Fatal(err)
	}
	err = kong.Visit(parser.Model, func(v kong.Visitable, next kong.Next) error {
		switch n := v.(type) {
		case *kong.Application:
			each(n.Node)
		case *kong.Node:
			if !n.Hidden {
				each(n)
			}
		}
		return next(nil)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func writeTemp(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
