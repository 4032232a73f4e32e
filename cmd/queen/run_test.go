package main

import (
	"context"
	"io"

	"queenmq/cmd/queen/internal/command"
)

// run executes a command line within the test's process, and returns the exit code.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return command.Run(newEnv(ctx, stdin, stdout, stderr), &commandLine{}, args)
}
