package api

import (
	"encoding/json"
	"time"
)

// DefaultGroup is the name of the group that a pop uses if it names no group.
const DefaultGroup = "__QUEUE_MODE__"

// Time is a time that is encoded in UTC with exactly three fractional digits, as the published
// clients expect.
type Time struct{ time.Time }

// String returns the time as it appears in JSON.
func (t Time) String() string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// MarshalJSON implements json.Marshaler.
func (t Time) MarshalJSON() ([]byte, error) { return []byte(`"` + t.String() + `"`), nil }

// Error is the body of a response with a status of 400 or above.
type Error struct {
	Message   string `json:"error"`
	Code      string `json:"code"` // stable, unlike Message
	RequestID string `json:"requestId,omitempty"`
	// Cause refines some codes: login_required for forbidden, only_timers for unknown_queue, and id_held for unavailable.
	Cause string `json:"cause,omitempty"`
	// PendingTimer is set if a job was not found because a timer has yet to push it.
	PendingTimer bool `json:"pendingTimer,omitempty"`
	// Items is the array of results of a push in which an item failed, or of a batch ack in which every item failed.
	Items json.RawMessage `json:"items,omitempty"`
	// Warning says, with the code queue_exists, how the existing queue differs from the request.
	Warning string `json:"warning,omitempty"`
}

// Success is the response to a change that returns no data.
type Success struct {
	Success bool `json:"success"`
}
