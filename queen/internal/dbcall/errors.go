package dbcall

import (
	"errors"
	"fmt"

	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// AlreadyLogged reports whether the store has logged err. Every task fails during an
// outage, and one log line is enough.
func AlreadyLogged(err error) bool {
	return errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrOutcomeUnknown) || errors.Is(err, store.ErrStorageFull)
}

// IsAway reports whether a call failed because the database is unreachable or did not respond in time.
func IsAway(err error) bool {
	return errors.Is(err, store.ErrUnavailable) || errors.Is(err, store.ErrOutcomeUnknown)
}

// serverError is an error that PostgreSQL has sent.
type serverError interface {
	error
	SQLState() string
}

// IsLocked reports whether a call gave up waiting for another session's lock.
func IsLocked(err error) bool {
	e, ok := errors.AsType[serverError](err)
	return ok && e.SQLState() == "55P03" // lock_not_available
}

// IsFault reports whether the database failed a call for another reason than a lock.
func IsFault(err error) bool {
	_, sent := errors.AsType[serverError](err)
	return (sent || AlreadyLogged(err)) && !IsLocked(err)
}

// SharedError returns the error of a call that several requests shared, if it applies to each of
// them. It returns nil if the call was rolled back for a reason that one request may have caused.
// Each request must then be made alone.
func SharedError(err error) error {
	if IsAway(err) {
		return err
	}
	return nil
}

// isDefinitive reports whether err is a rejection that a retry would get again.
func isDefinitive(err error) bool {
	for _, target := range []error{
		store.ErrNotFound, store.ErrExists, store.ErrLeased, store.ErrHasMembers, store.ErrFenced, store.ErrGroupType,
		store.ErrSourceNeedsWindow, store.ErrSourceOrCompact,
	} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// Wrap translates a store error into one of queentype.Errors. Clients may see the text, so it
// omits PostgreSQL's message, which can name users, hosts and paths.
func Wrap(verb string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, health.ErrCutOff):
		return err
	case errors.Is(err, store.ErrOutcomeUnknown):
		return &Error{verb, queentype.ErrOutcomeUnknown, err}
	case errors.Is(err, store.ErrStorageFull):
		return &Error{verb + ": the database's disk is full; retry once space is freed or topics are deleted", queentype.ErrStorageFull, err}
	case errors.Is(err, store.ErrNewerSchema):
		return &Error{verb + ": the schema is too new: upgrade this broker", queentype.ErrUnavailable, err}
	case errors.Is(err, store.ErrNotMigrated):
		return &Error{verb + ": the schema is incomplete: run queen doctor", queentype.ErrUnavailable, err}
	case errors.Is(err, store.ErrSchemaDamaged):
		op := verb + ": " + store.MissingObject(err) + "; run queen doctor to list what is missing"
		return &Error{op, queentype.ErrSchemaDamaged, fmt.Errorf("%w: %w", queentype.ErrUnavailable, err)}
	case errors.Is(err, health.ErrNoHeartbeat):
		return &Error{verb + ": PostgreSQL does not confirm commits; it may be down, or lack its synchronous standby", queentype.ErrUnavailable, err}
	case errors.Is(err, store.ErrGroupType):
		return &Error{"cannot " + verb + "; use another name, or see the kind and the queues of that group with queen group get", queentype.ErrGroupType, err}
	case errors.Is(err, store.ErrCorrupted):
		return &Error{verb, queentype.ErrCorruptBatch, err}
	case queentype.IsUnreadable(err): // from decoding a segment; safe to show
		return fmt.Errorf("%s: %w", verb, err)
	default:
		// This includes unexpected errors: the call was rolled back, so a retry is safe.
		return &Error{verb, queentype.ErrUnavailable, err}
	}
}

// Error is a failed operation. Kind is an error of package queentype. Cause is kept out of the text.
type Error struct {
	Op          string
	Kind, Cause error
}

// Error implements error.
func (e *Error) Error() string { return e.Kind.Error() + ": " + e.Op }

// Unwrap returns both Kind and Cause.
func (e *Error) Unwrap() []error { return []error{e.Kind, e.Cause} }

// Cause returns the underlying error for logging, or err if it contains no Error.
func Cause(err error) error {
	var e *Error
	if errors.As(err, &e) {
		return e.Cause
	}
	return err
}

// TxnError translates the store's refusal of a transactional request. TxnOK becomes nil.
func TxnError(status store.TxnStatus, t store.TxnRef) error {
	switch status {
	case store.TxnOK:
		return nil
	case store.TxnUnknownID:
		return fmt.Errorf("%w: %q; initialize the producer again", queentype.ErrUnknownTransactionalID, t.ID)
	case store.TxnWrongProducer:
		return fmt.Errorf("%w: producer %d, id %q; initialize the producer again", queentype.ErrProducerIDMapping, t.Producer.ID, t.ID)
	case store.TxnFenced:
		return fmt.Errorf("%w: epoch %d of %q is not current; the transaction timed out or another producer took over", queentype.ErrProducerFenced, t.Producer.Epoch, t.ID)
	case store.TxnChanged:
		return queentype.ErrTxnChanged
	case store.TxnTooLarge:
		return fmt.Errorf("%w: a transaction may have %d partitions, as many offsets and %d groups", queentype.ErrInvalidRequest, store.TxnSizeMax, store.TxnSizeMax/10)
	case store.TxnGroupNotAdded:
		return fmt.Errorf("%w: add the group to the transaction of %q first", queentype.ErrInvalidTxnState, t.ID)
	case store.TxnNotCoordinator:
		return fmt.Errorf("%w: find the coordinator again", queentype.ErrNotCoordinator)
	default:
		panic("BUG: transaction status " + status)
	}
}
