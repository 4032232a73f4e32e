package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"queenmq/cmd/queen/internal/command"
)

// startedBy is read as early as possible, because an orphan gets another parent.
var startedBy = os.Getppid()

// checkEphemeral refuses the flags that would keep data.
func (c *serveCommand) checkEphemeral(set command.SetFlags) error {
	const reason = "with --ephemeral, which has a temporary database and keeps nothing; remove one of the two"
	return set.Reject(
		command.Unused{Flag: "database-url", When: c.Ephemeral, Reason: reason},
		command.Unused{Flag: "object-store", When: c.Ephemeral, Reason: reason},
		command.Unused{Flag: "read-cache-mb", When: c.Ephemeral && c.ReadCacheMB > 0, Reason: reason},
	)
}

// untilOrphaned returns a context that also ends when the parent process exits or the terminal closes.
// It polls, because Linux's parent-death signal follows the thread that started the process.
func untilOrphaned(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, release := signal.NotifyContext(ctx, syscall.SIGHUP)
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for tick := time.Tick(200 * time.Millisecond); os.Getppid() == startedBy; {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
		cancel(errors.New("the parent process has exited"))
	}()
	return ctx, release
}
