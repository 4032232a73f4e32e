package queentype

import (
	"fmt"
	"time"

	"queenmq/store"
)

// Limits on the requests of queen sink.
const (
	// SinkNameBytesMax limits the qualified and quoted name of a table or function.
	SinkNameBytesMax = 512
	// SinkWaitsMax limits the waits of one report.
	SinkWaitsMax = 20
	// SinkReasonBytesMax is the length to which the reason of a wait is cut.
	SinkReasonBytesMax = 2000
	// SinkWaitedMax limits the reported time of a wait.
	SinkWaitedMax = 100 * 365 * 24 * time.Hour
)

// SinkGroupName returns the name that users know for the stored group of a sink. It is empty if the sink has none yet.
func SinkGroupName(stored string) string {
	if stored == DefaultGroup {
		return DefaultGroupName
	}
	return stored
}

// ExplainWaitingSink returns the texts for a sink that waits. The reason in problem is a client's text, and may be empty.
func ExplainWaitingSink(s *store.WaitingSink) (problem, fix string) {
	w := &s.Longest
	problem = fmt.Sprintf("sink of topic %q", s.Topic)
	if s.Group != "" {
		problem += fmt.Sprintf(" in group %q", SinkGroupName(s.Group))
	}
	problem += " has waited for " + w.Waited().Truncate(time.Second).String()
	if w.Partition != nil && w.Offset != nil {
		problem += fmt.Sprintf(" at offset %d of partition %q", *w.Offset, *w.Partition)
	}
	if s.Waits > 1 {
		problem += fmt.Sprintf(" (the longest of %d waits)", s.Waits)
	}
	if w.Reason == "" {
		return problem, "find the cause in the sink's log; it is shown here only to users who may read the topic"
	}
	return problem + ": " + w.Reason, "remove the cause, and the sink continues by itself"
}
