package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// errorRow maps an engine error to an HTTP status and an error code, called word here. Codes are
// unique within errorTable, so that a client can map them back.
type errorRow struct {
	err    error
	status int
	word   string
	// fetch is the error name in a /fetch entry, which the published clients compare with Kafka's
	// error names. If it is empty, the name is word in upper case.
	fetch string
}

// errorTable has a row for each error in queentype.Errors. The first matching row wins, so specific
// errors precede general ones. A 503 carries Retry-After and means that the client should retry the
// same request.
var errorTable = []errorRow{
	{err: queentype.ErrOutcomeUnknown, status: http.StatusServiceUnavailable, word: "outcome_unknown"},
	{err: queentype.ErrUnavailable, status: http.StatusServiceUnavailable, word: "unavailable"},
	{err: queentype.ErrStorageFull, status: http.StatusServiceUnavailable, word: "storage_full"},
	{err: queentype.ErrTimedOut, status: http.StatusServiceUnavailable, word: "timed_out"},
	{err: queentype.ErrOverloaded, status: http.StatusServiceUnavailable, word: "overloaded"},
	{err: queentype.ErrClosing, status: http.StatusServiceUnavailable, word: "closing"},

	{err: queentype.ErrUnknownQueue, status: http.StatusNotFound, word: "unknown_queue", fetch: "UNKNOWN_TOPIC_OR_PARTITION"},
	{err: queentype.ErrUnknownQueueID, status: http.StatusNotFound, word: "unknown_queue_id"},
	{err: queentype.ErrUnknownPartition, status: http.StatusBadRequest, word: "unknown_partition", fetch: "UNKNOWN_TOPIC_OR_PARTITION"},
	{err: queentype.ErrQueueExists, status: http.StatusConflict, word: "queue_exists"},
	{err: queentype.ErrInvalidGroup, status: http.StatusBadRequest, word: "invalid_group"},
	{err: queentype.ErrInvalidName, status: http.StatusBadRequest, word: "invalid_name"},
	{err: queentype.ErrNotCoordinator, status: http.StatusServiceUnavailable, word: "not_coordinator"},
	{err: queentype.ErrUnknownGroup, status: http.StatusNotFound, word: "unknown_group"},
	{err: queentype.ErrGroupNotEmpty, status: http.StatusConflict, word: "group_not_empty"},
	{err: queentype.ErrPolicy, status: http.StatusConflict, word: "policy"},
	{err: queentype.ErrInvalidPartitions, status: http.StatusBadRequest, word: "invalid_partitions"},
	{err: queentype.ErrInvalidConfig, status: http.StatusBadRequest, word: "invalid_config"},
	{err: queentype.ErrInvalidRequest, status: http.StatusBadRequest, word: "invalid_request"},

	{err: queentype.ErrCorruptBatch, status: http.StatusInternalServerError, word: "corrupt_batch"},
	{err: queentype.ErrInvalidRecord, status: http.StatusBadRequest, word: "invalid_record"},
	{err: queentype.ErrInvalidTimestamp, status: http.StatusBadRequest, word: "invalid_timestamp"},
	{err: queentype.ErrTooLarge, status: http.StatusRequestEntityTooLarge, word: "message_too_large"},
	{err: queentype.ErrUnsupportedCompression, status: http.StatusBadRequest, word: "unsupported_compression"},
	{err: queentype.ErrTransactional, status: http.StatusBadRequest, word: "transactional"},

	{err: queentype.ErrOutOfOrderSequence, status: http.StatusConflict, word: "out_of_order_sequence"},
	{err: queentype.ErrDuplicateSequence, status: http.StatusConflict, word: "duplicate_sequence"},
	{err: queentype.ErrProducerFenced, status: http.StatusConflict, word: "producer_fenced"},
	{err: queentype.ErrUnknownProducer, status: http.StatusConflict, word: "unknown_producer"},

	{err: queentype.ErrOffsetOutOfRange, status: http.StatusBadRequest, word: "offset_out_of_range"},
	{err: queentype.ErrFencedEpoch, status: http.StatusConflict, word: "fenced_epoch"},
	{err: queentype.ErrUnknownEpoch, status: http.StatusConflict, word: "unknown_epoch"},

	{err: queentype.ErrMetadataTooLarge, status: http.StatusBadRequest, word: "metadata_too_large"},
	{err: queentype.ErrLeaseLost, status: http.StatusConflict, word: "lease_lost"},
	{err: queentype.ErrUnresolvable, status: http.StatusNotFound, word: "unresolvable"},
}

// refinedErrors wrap an error of errorTable, so they are matched first.
var refinedErrors = []errorRow{
	{err: queentype.ErrGroupType, status: http.StatusConflict, word: "group_kind_conflict"},
	{err: queentype.ErrMirrored, status: http.StatusConflict, word: "topic_mirrored"},
	{err: queentype.ErrMirrorConflict, status: http.StatusConflict, word: "mirror_conflict"},
	{err: queentype.ErrObjectStore, status: http.StatusServiceUnavailable, word: "unavailable"},
	{err: queentype.ErrNewerSegment, status: http.StatusServiceUnavailable, word: "unavailable"},
	{err: queentype.ErrSchemaDamaged, status: http.StatusInternalServerError, word: "schema_damaged"},
}

var allErrors = slices.Concat(refinedErrors, errorTable, accessErrors)

// rowOf returns the row for an error and reports whether the error is known. Context errors map to
// ErrTimedOut. An unknown error is an internal error, whose text must not reach the client.
func rowOf(err error) (errorRow, bool) {
	for _, row := range allErrors {
		if errors.Is(err, row.err) {
			return row, true
		}
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return rowOf(queentype.ErrTimedOut)
	}
	return errorRow{err: err, status: http.StatusInternalServerError, word: "internal"}, false
}

// textOf returns the client-facing message for an engine error. It always starts with the sentinel
// error's text, however the error was wrapped.
func textOf(err error) string {
	row, known := rowOf(err)
	if !known {
		return "internal error"
	}
	text, is := err.Error(), row.err.Error()
	if strings.HasPrefix(text, is) || errors.Is(err, queentype.ErrIDHeld) { // the database is healthy then
		return text
	}
	return is + ": " + text
}

// fetchName returns the name of an error in a /fetch entry.
func fetchName(err error) string {
	row, _ := rowOf(err)
	if row.fetch != "" {
		return row.fetch
	}
	return strings.ToUpper(row.word)
}

// problem is an HTTP error response. Handlers return one for an invalid request, and problemOf
// converts every other error to one.
type problem struct {
	status int
	word   string
	cause  string // refines word
	text   string
	allow  string // the Allow header, with 405
	items  []byte // JSON array of per-item results, if an item of a push or every ack failed, or a pop failed after its acks

	pendingTimer bool   // a timer has yet to push the job
	warning      string // how an existing queue differs from the request
}

// Error implements error.
func (p *problem) Error() string { return p.text }

// badRequest returns a 400 with the given error code and message.
func badRequest(word, text string) *problem {
	return &problem{status: http.StatusBadRequest, word: word, text: text}
}

// problemOf converts any error to its HTTP response.
func problemOf(err error) *problem {
	var p *problem
	if errors.As(err, &p) {
		return p
	}
	var b *bodyError
	if errors.As(err, &b) && b.code == codeTooManyItems {
		return &problem{status: http.StatusRequestEntityTooLarge, word: b.code, text: b.Error()}
	}
	if b != nil {
		return badRequest(b.word(), b.Error())
	}
	row, _ := rowOf(err)
	return &problem{status: row.status, word: row.word, cause: causeOf(err), text: textOf(err), pendingTimer: errors.Is(err, queentype.ErrStillTimer)}
}

// loginRequirer is a denial of package access.
type loginRequirer interface {
	error
	RequiresLogin() bool
}

// causeOf tells apart the errors that share a code but need different advice.
func causeOf(err error) string {
	switch denial, ok := errors.AsType[loginRequirer](err); {
	case ok && denial.RequiresLogin():
		return "login_required"
	case errors.Is(err, admin.ErrOnlyTimers):
		return "only_timers"
	case errors.Is(err, queentype.ErrIDHeld):
		return "id_held"
	}
	return ""
}
