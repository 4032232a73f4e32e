package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"queenmq/cmd/queen/internal/backup"
	"queenmq/cmd/queen/internal/benchcmd"
	"queenmq/cmd/queen/internal/cli"
	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/completion"
	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/doctor"
	"queenmq/cmd/queen/internal/storage"
	"queenmq/cmd/queen/internal/terminal"
)

// commandLine lists every command and every flag of the binary.
type commandLine struct {
	Config    string `env:"QUEEN_CONFIG" placeholder:"PATH" help:"YAML file with values for flags (default: ~/.config/queen/client.yaml for client commands, otherwise none)."`
	LogLevel  string `env:"QUEEN_LOG_LEVEL" default:"info" enum:"debug,info,warn,error" help:"Minimum log level: ${enum}."`
	LogFormat string `env:"QUEEN_LOG_FORMAT" default:"text" enum:"text,json" help:"Format of the log on stderr: ${enum}."`

	ShowVersion versionFlag `name:"version" help:"Print the version and exit."`

	Serve   serveCommand      `cmd:"" help:"Run a broker that serves the Kafka protocol and the HTTP API."`
	Compat  cli.CompatCommand `cmd:"" help:"Run the Kafka compatibility suite against a broker."`
	Bench   benchcmd.Commands `cmd:"" help:"Benchmark a broker, alone or against a second target."`
	Migrate migrateCommand    `cmd:"" help:"Migrate the database schema to this version and exit."`
	Version versionCommand    `cmd:"" help:"Print the version and exit."`

	DatabaseURL database.URLCommand `cmd:"" name:"database-url" help:"Print the URL with which applications connect to the running embedded database."`

	Doctor  doctor.Command        `cmd:"" help:"Check the database, disk, addresses and certificates, and suggest fixes. Exits 1 if a check fails."`
	Backup  backup.Command        `cmd:"" help:"Back up the embedded database, even while the broker runs."`
	Restore backup.RestoreCommand `cmd:"" help:"Restore a backup into a new data directory."`
	Storage storage.Commands      `cmd:"" help:"Inspect, verify, adopt or prune the object store."`

	cli.Commands

	Shell completion.Commands `embed:""`
	Help  command.Help        `cmd:"" help:"Show the help of a command."`
}

// BeforeResolve is the kong hook that reads the configuration file.
func (*commandLine) BeforeResolve(parsed *kong.Context) error { return command.UseConfig(parsed) }

// AfterApply is the kong hook that creates the logger once the flags are validated.
func (c *commandLine) AfterApply(env *command.Env) error {
	env.Log = newLog(env.Messages, c.LogLevel, c.LogFormat)
	return nil
}

func main() {
	go func() { os.Exit(runProcess()) }()
	reapOrphans()
}

// runProcess runs the process's command line, with its signals, and returns the exit code.
func runProcess() int {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	var hooks command.ExitHooks
	ctx, release := shutdownContext(signals, func(s os.Signal) {
		exit := sync.OnceFunc(func() {
			hooks.Run()
			signal.Reset() // restore the default action, so that the signal below kills the process
			_ = syscall.Kill(os.Getpid(), s.(syscall.Signal))
		})
		time.AfterFunc(time.Second, exit) // in case nobody reads stderr
		fmt.Fprintln(os.Stderr, "queen: second signal received; exiting immediately")
		exit()
	})
	defer release()
	env := newEnv(ctx, os.Stdin, os.Stdout, os.Stderr)
	env.ExitHooks, env.OnService = &hooks, func() { catchServiceSignals(signals) }
	return command.Run(env, &commandLine{}, os.Args[1:])
}

func newEnv(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer) *command.Env {
	return &command.Env{Ctx: ctx, Stdin: stdin, Stdout: stdout, Stderr: stderr, Terminal: terminal.Is(stdout), Version: version}
}

// newLog returns the logger. Logs go to stderr because stdout carries command output. The
// parser has already validated level and format.
func newLog(w io.Writer, level, format string) *slog.Logger {
	var o slog.HandlerOptions
	var l slog.Level
	_ = l.UnmarshalText([]byte(level))
	o.Level = l
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, &o))
	}
	return slog.New(slog.NewTextHandler(w, &o))
}
