package dbcall

import (
	"context"
	"log/slog"
	"time"

	"queenmq/store/delay"
)

// ErrorLogger returns a logger for a background task, limited to one warning a second.
// Errors the store already logged go to debug level. It is not safe for concurrent use.
func ErrorLogger(log *slog.Logger, task string) func(error) {
	var last time.Time
	return func(err error) {
		if AlreadyLogged(err) {
			log.Debug(task+" failed; will retry", "error", Cause(err))
			return
		}
		if time.Since(last) >= time.Second {
			last = time.Now()
			log.Warn(task+" failed; will retry", "error", Cause(err))
		}
	}
}

// EstimateWork caps a poll's duration at ten times its expected cost (a round trip plus 4
// µs per partition). Pollers pause in proportion to the result. Without the cap, time
// spent waiting for a connection would cause a long pause just after an outage.
func EstimateWork(took time.Duration, partitions int) time.Duration {
	return min(took, 5*time.Millisecond+time.Duration(partitions)*40*time.Microsecond)
}

// RepeatStep calls step until it fails, reports no more work, or ctx is done. It pauses
// between steps to limit database load.
func RepeatStep(ctx context.Context, step func() (more bool, err error)) error {
	for {
		more, err := step()
		if err != nil || !more || ctx.Err() != nil {
			return err
		}
		delay.Sleep(ctx, 5*time.Millisecond)
	}
}
