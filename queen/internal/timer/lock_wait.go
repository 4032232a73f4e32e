package timer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// The pauses after calls that found a timer locked add up to about five seconds.
const (
	lockPauseFirst = 5 * time.Millisecond
	lockPauseLast  = 2560 * time.Millisecond
)

// LockWait spaces the attempts of a request whose timer or id another transaction holds. An application
// can hold it for long, so the request waits here, without a connection or a write barrier.
// The zero value is ready to use.
type LockWait struct {
	retries int
	last    time.Duration // the previous pause
}

// Pause waits until the next attempt. It returns cause once the request has waited long enough.
func (w *LockWait) Pause(ctx context.Context, cause error) error {
	if w.last < lockPauseLast {
		w.last = delay.Backoff{Min: lockPauseFirst, Max: lockPauseLast}.Delay(w.retries)
		w.retries++
		delay.Sleep(ctx, w.last)
		if ctx.Err() == nil {
			return nil
		}
	}
	return cause
}

// LockedError reports that another transaction holds the timer of an operation.
func LockedError(o *queentype.TimerOp) error {
	return fmt.Errorf("%w: timer %q of queue %q is locked by an open SQL transaction; retry when that has ended", queentype.ErrUnavailable, o.Key, o.Queue)
}

// Uncertain makes the error of a request an unknown outcome, if an earlier attempt may still commit.
func Uncertain(err error, mayCommit bool) error {
	if !mayCommit || errors.Is(err, queentype.ErrOutcomeUnknown) {
		return err
	}
	return fmt.Errorf("%w: the database did not confirm in time; retry", queentype.ErrOutcomeUnknown)
}
