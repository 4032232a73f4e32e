package forward

import (
	"context"
	"errors"
	"slices"

	"queenmq/queen/queentype"
)

// sentinels lists the errors that errors.Is can still match in an error from another broker. It must include every
// error that the HTTP listener distinguishes. Brokers send indexes into this list, so changing it needs a new
// cluster.ForwardProtocol.
var sentinels = slices.Concat(queentype.Errors, []error{
	queentype.ErrGroupType, queentype.ErrMirrored, queentype.ErrMirrorConflict, queentype.ErrObjectStore, queentype.ErrNewerSegment,
	queentype.ErrSchemaDamaged, queentype.ErrIDHeld, queentype.ErrJobCanceled, context.Canceled, context.DeadlineExceeded,
})

// remoteError is an error of another broker's engine.
type remoteError struct {
	Text      string
	Sentinels []int
}

func errorOf(err error) *remoteError {
	if err == nil {
		return nil
	}
	e := &remoteError{Text: err.Error()}
	for i, sentinel := range sentinels {
		if errors.Is(err, sentinel) {
			e.Sentinels = append(e.Sentinels, i)
		}
	}
	return e
}

func (e *remoteError) value() error {
	if e == nil {
		return nil
	}
	return e
}

func (e *remoteError) Error() string { return e.Text }

func (e *remoteError) Is(target error) bool {
	return slices.Contains(e.Sentinels, slices.Index(sentinels, target))
}

// causeOf returns the cause with which another broker has canceled a call.
func causeOf(text string) error {
	if i := slices.IndexFunc(sentinels, func(err error) bool { return err.Error() == text }); i >= 0 {
		return sentinels[i]
	}
	return context.Canceled
}
