package store

import (
	"context"
	"time"

	"github.com/google/uuid"
)

// SinkStart asks for the group with which a sink writes a topic to a table or function.
type SinkStart struct {
	Topic string
	Group string // empty if it must be chosen
	Kind  string // "table" or "function"
	OID   uint32
	Name  string // qualified and quoted

	// Default is the group of a target without a recorded one. Fallback replaces it if only Fallback is allowed, and Default has no state.
	Default, Fallback string
	// Allowed holds the groups that the caller is known to be allowed to use.
	Allowed []string
}

// SinkVerdict says what the groups of a SinkStarted are.
type SinkVerdict string

// The verdicts. Only with SinkChosen has the group been recorded.
const (
	SinkChosen    SinkVerdict = "chosen"
	SinkUnchecked SinkVerdict = "unchecked" // the right group is not in SinkStart.Allowed
	SinkAmbiguous SinkVerdict = "ambiguous" // several groups write to the target
	SinkMoved     SinkVerdict = "moved"     // the target's groups have gone on to another target
	SinkTaken     SinkVerdict = "taken"     // the default group writes to another target
)

// SinkStarted is the result of StartSink.
type SinkStarted struct {
	Verdict SinkVerdict
	Groups  []string // 1 to 10
}

// StartSink chooses and records the group of a sink. It is idempotent.
func (db *DB) StartSink(ctx context.Context, s *SinkStart) (SinkStarted, error) {
	return only(query[SinkStarted](ctx, db, sinkStartSQL, namedArgs{
		{"topic", s.Topic},
		{"group", s.Group},
		{"kind", s.Kind},
		{"oid", s.OID},
		{"name", s.Name},
		{"default", s.Default},
		{"fallback", s.Fallback},
		{"allowed", append([]string{}, s.Allowed...)},
	}))
}

// SinkReport holds the waits of one process of a sink.
type SinkReport struct {
	Topic    string
	Group    string // empty if the sink does not know it yet
	Instance uuid.UUID
	Waits    []SinkWait
}

// SinkWait says why a sink, or one of its partitions, makes no progress.
type SinkWait struct {
	Reason    string  `json:"reason"`              // it may quote a record
	Partition *string `json:"partition,omitempty"` // nil, like Offset, if the whole sink waits
	Offset    *int64  `json:"offset,omitempty"`
	WaitedMs  int64   `json:"waitedMs"`
}

// Waited returns how long the wait has lasted.
func (w *SinkWait) Waited() time.Duration { return time.Duration(w.WaitedMs) * time.Millisecond }

// sinkReportsMax limits the processes of a group whose reports are kept for a topic.
const sinkReportsMax = 50

// ReportSink replaces the previous report of a process. A report counts for a minute.
func (db *DB) ReportSink(ctx context.Context, r *SinkReport) error {
	_, err := query[struct{}](ctx, db, sinkReportSQL, namedArgs{
		{"topic", r.Topic},
		{"group", r.Group},
		{"instance", r.Instance.String()},
		{"waits", append([]SinkWait{}, r.Waits...)},
		{"reports_max", sinkReportsMax},
	})
	return err
}

// WaitingSink sums up the reports of a group in a topic.
type WaitingSink struct {
	Topic   string
	Group   string // empty if the sink does not know it yet
	Waits   int
	Longest SinkWait
}

// WaitingSinks returns the 100 sinks that have waited longest, of a topic or for "" of all topics.
func (db *DB) WaitingSinks(ctx context.Context, topic string) ([]WaitingSink, error) {
	return query[WaitingSink](ctx, db, sinksWaitingSQL, namedArgs{{"topic", topic}})
}

// SinkOrder is what a sink must know to apply the records of a row in their order. The function sink_order documents the fields.
type SinkOrder struct {
	Partitions      int
	Placement       *KeyPlacement
	GrownAt         *time.Time
	OlderPartitions []int64
	DeadOffsets     []int64
	TrimmedTo       int64
}

// SinkOrder returns the facts about a topic, and unless partition is 0 about that partition from an offset on. It returns
// ErrNotFound if the topic does not exist.
func (db *DB) SinkOrder(ctx context.Context, topic, group string, partition, offset int64) (SinkOrder, error) {
	return only(query[SinkOrder](ctx, db, sinkOrderSQL, namedArgs{{"topic", topic}, {"group", group}, {"partition", partition}, {"offset", offset}}))
}
