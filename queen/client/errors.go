package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/redirect"
)

// ErrBadResponse means that a successful response does not have the route's format.
var ErrBadResponse = errors.New("decode the broker's response")

// Error is a response with an error status. If the response did not come from a broker, for
// example from a proxy, only Status is set. For a redirect, Message names the new location.
type Error struct {
	Status    int
	Code      string // such as unknown_queue; stable, unlike Message
	Message   string
	RequestID string
	// RetryAfter is how long to wait before repeating a request that got status 429 or 503.
	RetryAfter time.Duration
	// Items is the array of results of a push in which an item failed, or of a batch ack in which every item failed.
	Items json.RawMessage
	// Warning says, with the code queue_exists, how the existing queue differs from the request.
	Warning string
	// Cause refines some codes; see [api.Error].
	Cause string
	// PendingTimer is set if a job was not found because a timer has yet to push it.
	PendingTimer bool
}

// Error implements error.
func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status))
	}
	return e.Message
}

// HasCode reports whether err is or wraps an [*Error] with the given code.
func HasCode(err error, code string) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Code == code
}

func newError(res *http.Response, body []byte) *Error {
	var e api.Error
	if json.Unmarshal(body, &e) != nil || e.Message == "" {
		return &Error{Status: res.StatusCode, Message: redirect.Describe(res)}
	}
	seconds, _ := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 16) // 0 if absent
	return &Error{
		Status: res.StatusCode, Code: e.Code, Message: e.Message, RequestID: e.RequestID, Items: e.Items, Warning: e.Warning,
		Cause: e.Cause, PendingTimer: e.PendingTimer, RetryAfter: time.Duration(seconds) * time.Second,
	}
}
