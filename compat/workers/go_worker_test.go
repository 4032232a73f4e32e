//go:build long

package workers

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/client"
)

// settings configure a worker in any language, as JSON in the variable WORKER. Durations are in milliseconds.
// Python and Node take the URLs, the login and the CA from their usual variables.
type settings struct {
	URLs            []string `json:"urls"`
	Queue           string   `json:"queue"`
	Queues          []string `json:"queues,omitempty"` // replaces Queue; Concurrency is then that of the pool
	Group           string   `json:"group,omitempty"`
	Concurrency     int      `json:"concurrency,omitempty"`
	Lease           int      `json:"lease,omitempty"`
	Timeout         int      `json:"timeout,omitempty"`
	ShutdownTimeout int      `json:"shutdown_timeout,omitempty"`
	CancelTimeout   int      `json:"cancel_timeout,omitempty"`
	IdleTimeout     int      `json:"idle_timeout,omitempty"`
	User            string   `json:"user,omitempty"`
	Password        string   `json:"password,omitempty"`
	CA              string   `json:"ca,omitempty"` // a file
}

// runGoWorker is the main function of the Go worker, which is this test binary.
func runGoWorker(config string) error {
	var s settings
	if err := json.Unmarshal([]byte(config), &s); err != nil {
		return err
	}
	ms := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
	cfg := client.WorkerConfig{
		URLs: s.URLs, Queue: s.Queue, Queues: s.Queues, Group: s.Group, Concurrency: s.Concurrency, Client: client.Config{User: s.User, Password: s.Password},
		Lease: ms(s.Lease), JobTimeout: ms(s.Timeout), ShutdownTimeout: ms(s.ShutdownTimeout), CancelTimeout: ms(s.CancelTimeout), IdleTimeout: ms(s.IdleTimeout),
	}
	if s.CA != "" {
		pem, err := os.ReadFile(s.CA)
		if err != nil {
			return err
		}
		cfg.Client.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		cfg.Client.TLS.RootCAs.AppendCertsFromPEM(pem)
	}
	worker, err := client.NewWorker(cfg, handle)
	if err != nil {
		return err
	}
	// In Go, signals are up to the application.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals...)
	defer stop()
	context.AfterFunc(ctx, func() {
		again := make(chan os.Signal, 1)
		signal.Notify(again, syscall.SIGINT)
		<-again
		os.Exit(0)
	})
	return worker.Run(ctx)
}

// handle does what the payload says, like the handlers in testdata. Any other job completes at once.
func handle(ctx context.Context, job *client.Job) error {
	fmt.Println("started", job.ID, job.Attempt)
	switch strings.Trim(string(job.Payload), `"`) {
	case "fail":
		return errors.New("no such address \x00 \xff" + strings.Repeat("\U0001f600", 5000))
	case "dead":
		return client.DeadLetter(errors.New("not an address"))
	case "retry-after":
		return client.RetryAfter(time.Hour, errors.New("rate limited"))
	case "snooze":
		return client.Snooze(time.Hour)
	case "postpone":
		return client.Postpone(time.Hour)
	case "fail-once":
		if job.Attempt == 1 {
			return client.RetryAfter(200*time.Millisecond, nil)
		}
	case "result":
		if !job.LastAttempt {
			return client.RetryAfter(time.Millisecond, nil)
		}
		job.SetResult([]int{job.Attempt})
	case "sql-commit":
		return completeInSQL(ctx, job, true)
	case "sql-rollback":
		return completeInSQL(ctx, job, false)
	case "sql-rollback-once":
		return completeInSQL(ctx, job, job.Attempt > 1)
	case "sql-twice":
		return errors.Join(completeInSQL(ctx, job, true), completeInSQL(ctx, job, true))
	case "crash":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	case "stuck": // ignores its interruption
		select {}
	case "hold": // runs until the file "release" exists. In Python and Node, it returns normally if it is interrupted.
		for {
			if _, err := os.Stat("release"); err == nil {
				return nil
			}
			select {
			case <-ctx.Done():
				fmt.Println("interrupted", job.ID)
				return fmt.Errorf("timeout or cancellation: %w", ctx.Err())
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	return nil
}

func completeInSQL(ctx context.Context, job *client.Job, commit bool) error {
	conn, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	tx, err := conn.Begin(ctx)
	if err != nil {
		return err
	}
	if err := client.Complete(ctx, job, tx.Exec); err != nil {
		return err
	}
	if commit {
		return tx.Commit(ctx)
	}
	return tx.Rollback(ctx)
}
