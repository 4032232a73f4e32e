package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"queenmq/queen"
	"queenmq/queen/admin"
	"queenmq/queen/internal/model"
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

// errorTable has a row for each error in queen.Errors. The first matching row wins, so specific
// errors precede general ones. A 503 carries Retry-After and means that the client should retry the
// same request.
var errorTable = []errorRow{
	{err: queen.ErrOutcomeUnknown, status: http.StatusServiceUnavailable, word: "outcome_unknown"},
	{err: queen.ErrUnavailable, status: http.StatusServiceUnavailable, word: "unavailable"},
	{err: queen.ErrStorageFull, status: http.StatusServiceUnavailable, word: "storage_full"},
	{err: queen.ErrTimedOut, status: http.StatusServiceUnavailable, word: "timed_out"},
	{err: queen.ErrOverloaded, status: http.StatusServiceUnavailable, word: "overloaded"},
	{err: queen.ErrClosing, status: http.StatusServiceUnavailable, word: "closing"},

	{err: queen.ErrUnknownQueue, status: http.StatusNotFound, word: "unknown_queue", fetch: "UNKNOWN_TOPIC_OR_PARTITION"},
	{err: queen.ErrUnknownQueueID, status: http.StatusNotFound, word: "unknown_queue_id"},
	{err: queen.ErrUnknownPartition, status: http.StatusBadRequest, word: "unknown_partition", fetch: "UNKNOWN_TOPIC_OR_PARTITION"},
	{err: queen.ErrQueueExists, status: http.StatusConflict, word: "queue_exists"},
	{err: queen.ErrInvalidGroup, status: http.StatusBadRequest, word: "invalid_group"},
	{err: queen.ErrInvalidName, status: http.StatusBadRequest, word: "invalid_name"},
	{err: queen.ErrNotCoordinator, status: http.StatusServiceUnavailable, word: "not_coordinator"},
	{err: queen.ErrUnknownGroup, status: http.StatusNotFound, word: "unknown_group"},
	{err: queen.ErrGroupNotEmpty, status: http.StatusConflict, word: "group_not_empty"},
	{err: queen.ErrPolicy, status: http.StatusConflict, word: "policy"},
	{err: queen.ErrInvalidPartitions, status: http.StatusBadRequest, word: "invalid_partitions"},
	{err: queen.ErrInvalidConfig, status: http.StatusBadRequest, word: "invalid_config"},
	{err: queen.ErrInvalidRequest, status: http.StatusBadRequest, word: "invalid_request"},

	{err: queen.ErrCorruptBatch, status: http.StatusInternalServerError, word: "corrupt_batch"},
	{err: queen.ErrInvalidRecord, status: http.StatusBadRequest, word: "invalid_record"},
	{err: queen.ErrInvalidTimestamp, status: http.StatusBadRequest, word: "invalid_timestamp"},
	{err: queen.ErrTooLarge, status: http.StatusRequestEntityTooLarge, word: "message_too_large"},
	{err: queen.ErrUnsupportedCompression, status: http.StatusBadRequest, word: "unsupported_compression"},
	{err: queen.ErrTransactional, status: http.StatusBadRequest, word: "transactional"},

	{err: queen.ErrOutOfOrderSequence, status: http.StatusConflict, word: "out_of_order_sequence"},
	{err: queen.ErrDuplicateSequence, status: http.StatusConflict, word: "duplicate_sequence"},
	{err: queen.ErrProducerFenced, status: http.StatusConflict, word: "producer_fenced"},
	{err: queen.ErrUnknownProducer, status: http.StatusConflict, word: "unknown_producer"},

	{err: queen.ErrOffsetOutOfRange, status: http.StatusBadRequest, word: "offset_out_of_range"},
	{err: queen.ErrFencedEpoch, status: http.StatusConflict, word: "fenced_epoch"},
	{err: queen.ErrUnknownEpoch, status: http.StatusConflict, word: "unknown_epoch"},

	{err: queen.ErrMetadataTooLarge, status: http.StatusBadRequest, word: "metadata_too_large"},
	{err: queen.ErrLeaseLost, status: http.StatusConflict, word: "lease_lost"},
	{err: queen.ErrUnresolvable, status: http.StatusNotFound, word: "unresolvable"},
}

// refinedErrors wrap an error of errorTable, so they are matched first.
var refinedErrors = []errorRow{
	{err: queen.ErrGroupType, status: http.StatusConflict, word: "group_kind_conflict"},
	{err: queen.ErrMirrored, status: http.StatusConflict, word: "topic_mirrored"},
	{err: queen.ErrMirrorConflict, status: http.StatusConflict, word: "mirror_conflict"},
	{err: queen.ErrObjectStore, status: http.StatusServiceUnavailable, word: "unavailable"},
	{err: queen.ErrNewerSegment, status: http.StatusServiceUnavailable, word: "unavailable"},
	{err: model.ErrSchemaDamaged, status: http.StatusInternalServerError, word: "schema_damaged"},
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
		return rowOf(queen.ErrTimedOut)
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
	if strings.HasPrefix(text, is) || errors.Is(err, queen.ErrIDHeld) { // the database is healthy then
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

	warning string // how an existing queue differs from the request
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
	return &problem{status: row.status, word: row.word, cause: causeOf(err), text: textOf(err)}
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
	case errors.Is(err, queen.ErrIDHeld):
		return "id_held"
	}
	return ""
}
