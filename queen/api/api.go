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
	// A human-readable message. Its wording may change.
	Message string `json:"error" jsonschema:"minLength=1"`
	// A stable, machine-readable error code.
	Code      string `json:"code" jsonschema:"pattern=^[a-z][a-z0-9_]*$"`
	RequestID string `json:"requestId,omitempty" jsonschema:"required,minLength=1"`
	// Refines some codes: login_required with forbidden, only_timers with unknown_queue, and id_held for an id in an open
	// Kafka transaction. More values may be added.
	Cause string `json:"cause,omitempty" jsonschema:"pattern=^[a-z][a-z0-9_]*$"`
	// Set if a job was not found because a timer has yet to push it.
	PendingTimer bool `json:"pendingTimer,omitempty" jsonschema:"const=true"`
	// The result of each item, if an item of a push or every item of a batch ack failed, or of each acknowledgment that a
	// failed pop has attempted.
	Items json.RawMessage `json:"items,omitempty"`
	// With queue_exists: the settings in which the existing queue differs from the request, and the command that applies
	// them.
	Warning string `json:"warning,omitempty"`
}

// Success is the response to a change that returns no data.
type Success struct {
	Success bool `json:"success" jsonschema:"const=true"`
}
