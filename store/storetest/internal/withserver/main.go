// Command withserver starts the shared PostgreSQL of package storetest, and runs its arguments as a command.
// All test binaries that the command starts use that server.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store/storetest"
)

// program stands in for the *testing.T that a program lacks.
type program struct{ testing.TB }

func (program) Helper() {}

func (program) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: withserver COMMAND [ARGUMENT...]")
	}
	server, err := pgx.ParseConfig(storetest.URL(program{}))
	if err != nil {
		log.Fatal(err)
	}
	cmd := exec.Command(os.Args[1], os.Args[2:]...)
	cmd.Env = append(os.Environ(), "QUEEN_TEST_SERVER="+server.Host)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	err = cmd.Run()
	if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran {
		fmt.Fprintln(os.Stderr, err)
	}
	if err != nil {
		os.Exit(1)
	}
}
