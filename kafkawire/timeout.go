package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/queentype"
)

var errClientTimeout = fmt.Errorf("%w: the request's own timeout has passed; retry with a longer one", queentype.ErrTimedOut)

// withRequestTimeout applies the client's timeout to a request, or 30 seconds if it gave none.
//
// The client's timeout cancels the context instead of setting its deadline. The store reports a
// missed deadline as a database failure, but a client may ask for one that no database can meet.
func withRequestTimeout(ctx context.Context, millis int32) (context.Context, context.CancelFunc) {
	if millis <= 0 {
		return context.WithTimeoutCause(ctx, 30*time.Second, queentype.ErrTimedOut)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(time.Duration(millis)*time.Millisecond, func() { cancel(errClientTimeout) })
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// orClientTimeout replaces the error of an operation that the client's timeout interrupted before
// anything was written. It returns other errors unchanged.
func orClientTimeout(ctx context.Context, err error) error {
	interrupted := errors.Is(err, queentype.ErrUnavailable) || errors.Is(err, context.Canceled) && !errors.Is(err, queentype.ErrOutcomeUnknown)
	if interrupted && errors.Is(context.Cause(ctx), errClientTimeout) {
		return errClientTimeout
	}
	return err
}
