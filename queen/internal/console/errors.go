package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"queenmq/queen/access"
	"queenmq/queen/internal/registry"
	"queenmq/queen/queentype"
)

// statusError is an error that the console itself found.
type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string { return e.text }

func badInput(format string, args ...any) error {
	return &statusError{http.StatusBadRequest, fmt.Sprintf(format, args...)}
}

// errorStatuses lists the errors whose text users may see. The first match counts.
var errorStatuses = []struct {
	status int
	errs   []error
}{
	{http.StatusInternalServerError, []error{queentype.ErrSchemaDamaged}},
	{http.StatusServiceUnavailable, []error{
		queentype.ErrOutcomeUnknown, queentype.ErrUnavailable, queentype.ErrStorageFull, queentype.ErrTimedOut, queentype.ErrOverloaded,
		queentype.ErrClosing, queentype.ErrNotCoordinator, context.DeadlineExceeded, context.Canceled,
	}},
	{http.StatusForbidden, []error{access.ErrDenied, access.ErrRevoked, access.ErrLoginFailed}},
	{http.StatusNotFound, []error{queentype.ErrUnknownQueue, queentype.ErrUnknownGroup, queentype.ErrUnresolvable, queentype.ErrUnknownTransactionalID, access.ErrNotFound}},
	{http.StatusConflict, []error{queentype.ErrQueueExists, queentype.ErrQueueConflict, queentype.ErrGroupNotEmpty, queentype.ErrGroupType, queentype.ErrTxnChanged, queentype.ErrMirrored, access.ErrUserExists, access.ErrUnsafeChange}},
	{http.StatusInternalServerError, []error{queentype.ErrCorruptBatch}},
	{http.StatusBadRequest, append([]error{access.ErrBadCredential}, queentype.Errors...)},
}

// explain returns the status and the text to show for an error.
func (r *request) explain(err error) (status int, text string) {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.status, err.Error()
	}
	if e, ok := errors.AsType[*registry.Error](err); ok {
		return e.Status(), err.Error()
	}
	for _, row := range errorStatuses {
		if slices.ContainsFunc(row.errs, func(known error) bool { return errors.Is(err, known) }) {
			return row.status, err.Error()
		}
	}
	r.console.cfg.Log.Error("console page failed", "path", r.Path, "error", err)
	return http.StatusInternalServerError, "internal error; see the broker's log"
}

// fail shows an error on the page that is rendered next. It ignores nil.
func (r *request) fail(err error) {
	if err != nil {
		r.status, r.Error = r.explain(err)
	}
}
