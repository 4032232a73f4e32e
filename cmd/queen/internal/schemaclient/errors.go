package schemaclient

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// The error codes that commands act on.
const (
	CodeNoSubject      = 40401
	CodeNoVersion      = 40402
	CodeNoSchema       = 40403
	CodeSubjectDeleted = 40404
	CodeVersionDeleted = 40406
	CodeNotPermitted   = 42205
	CodeIDMismatch     = 42207
	CodeTooLarge       = 42209
)

// ErrBadResponse means that a successful response does not have the route's format.
var ErrBadResponse = errors.New("the response is not that of a schema registry")

// Error is a response with an error status. Code is 0 if it did not come from a registry.
type Error struct {
	Status  int    `json:"-"`
	Code    int    `json:"error_code"`
	Message string `json:"message"`
	Body    []byte `json:"-"`

	retryAfter string // the header
}

// Error implements error.
func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status))
	}
	return e.Message
}

// Temporary reports whether the same request may succeed later.
func (e *Error) Temporary() bool {
	return e.Status == http.StatusTooManyRequests || e.Status >= http.StatusInternalServerError && e.Status != http.StatusNotImplemented
}

// HasCode reports whether err is a response with one of the codes.
func HasCode(err error, codes ...int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(codes, e.Code)
}

// HasStatus reports whether err is a response with one of the HTTP statuses.
func HasStatus(err error, statuses ...int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(statuses, e.Status)
}

// IsMissing reports whether a registry lacks the subject, version or schema of a request.
func IsMissing(err error) bool {
	return HasCode(err, CodeNoSubject, CodeNoVersion, CodeNoSchema, CodeSubjectDeleted, CodeVersionDeleted)
}
