// Command run starts an Apache Kafka node in the foreground, for `make kafka`.
//
//	run [FLAG…]                start, print `ready kafka=HOST:PORT`, stop on SIGTERM
//	run [FLAG…] exec COMMAND…  start, run COMMAND with COMPAT_SEEDS set, stop
//	run tool NAME [ARG…]       run a console tool, such as kafka-console-consumer
//
// By default the node uses few resources, which suits tests. For benchmarks, -as-shipped
// applies Apache Kafka's default heap size (1 GiB), GC settings and thread counts.
//
// -authorizer enables ACLs and gives COMMAND a superuser's login in QUEEN_BROKERS,
// QUEEN_USER and QUEEN_PASSWORD: `run -authorizer exec queen compat --filter '^acls/'`.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"queenmq/compat/kafkanode"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	cfg := kafkanode.Config{Log: os.Stderr}
	if len(args) > 0 && args[0] == "-as-shipped" {
		cfg, args = kafkanode.AsShipped(), args[1:]
	}
	if len(args) > 0 && args[0] == "-authorizer" {
		cfg.Authorizer, args = true, args[1:]
	}
	switch {
	case len(args) == 0:
		return foreground(ctx, cfg)
	case args[0] == "exec" && len(args) > 1:
		return around(ctx, cfg, args[1], args[2:])
	case args[0] == "tool" && len(args) > 1:
		cmd, err := kafkanode.Tool(ctx, args[1], args[2:]...)
		if err != nil {
			return err
		}
		return attached(cmd)
	default:
		return errors.New("usage: run [-as-shipped] [-authorizer] [exec COMMAND [ARG…] | tool NAME [ARG…]]")
	}
}

func foreground(ctx context.Context, cfg kafkanode.Config) error {
	n, err := kafkanode.Start(ctx, cfg)
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stdout, "ready kafka=%s\n", n.Addr)
	select {
	case <-ctx.Done():
	case <-n.Exited():
		err = errors.New("the node exited unexpectedly")
	}
	return errors.Join(err, n.Stop())
}

// around runs a command while a node is up.
func around(ctx context.Context, cfg kafkanode.Config, name string, args []string) error {
	n, err := kafkanode.Start(ctx, cfg)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, name, args...)
	// Cancel with SIGTERM instead of SIGKILL, so that the command can clean up.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Env = append(os.Environ(), "COMPAT_SEEDS="+n.Addr)
	if cfg.Authorizer {
		cmd.Env = append(cmd.Env, "QUEEN_BROKERS="+n.SASLAddr, "QUEEN_USER=admin", "QUEEN_PASSWORD="+n.AdminPassword)
	}
	return errors.Join(attached(cmd), n.Stop())
}

func attached(cmd *exec.Cmd) error {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}
