package api

import (
	"fmt"
	"strings"
	"time"
)

// Filter selects jobs or dead letters. A nil or zero field matches everything, and the broker refuses an empty text.
type Filter struct {
	// A text that the error contains, in the same case.
	Error *string `json:"error,omitempty" jsonschema:"ref=FilterError"`
	// The latest failure was at or after this time.
	From time.Time `json:"from,omitzero" jsonschema:"ref=FilterFrom"`
	// The latest failure was before this time.
	To        time.Time `json:"to,omitzero" jsonschema:"ref=FilterTo"`
	Partition *string   `json:"partition,omitempty" jsonschema:"or=IntegerId,null"`
	// Without it, dead letters of all groups match, and jobs of the default group.
	Group *string `json:"consumerGroup,omitempty" jsonschema:"null"`
}

// JobsRequest is the body of POST /consumer-groups/{group}/queues/{queue}/retry-jobs and .../cancel-jobs. Queue and
// Group go into the path.
type JobsRequest struct {
	Queue string `json:"-"`
	// Without it, a retry takes the retrying, held and dead jobs, and a cancellation the waiting, running, retrying and
	// held ones.
	State string `json:"state,omitempty" jsonschema:"enum=waiting,enum=running,enum=retrying,enum=held,enum=dead"`
	Filter
	DryRun bool `json:"dryRun,omitempty" jsonschema:"ref=DryRun"`
	// The value of next in the previous response, with the same state and filter. It lasts for 15 minutes after the first
	// request.
	Cursor string `json:"cursor,omitempty" jsonschema:"null"`
}

// JobsChanged is the response to a [JobsRequest].
type JobsChanged struct {
	// The jobs that this request has retried or canceled.
	Changed int `json:"changed" jsonschema:"minimum=0"`
	// The jobs that it has left alone, because they have run or changed since the first request.
	Skipped int `json:"skipped,omitempty" jsonschema:"minimum=1"`
	// More than 500,000 jobs match. The action takes only that many.
	Capped bool `json:"capped,omitempty" jsonschema:"const=true"`
	// The dead jobs that it could not replay.
	Failed int `json:"failed,omitempty" jsonschema:"minimum=1"`
	// Why the first of those has failed, or what else to know.
	Note string `json:"note,omitempty"`
	// In a dry run that matches jobs: their number for each state that has any.
	States JobCounts `json:"states,omitzero"`
	BulkPosition
}

// JobCounts counts jobs by state.
type JobCounts struct {
	Waiting  int `json:"waiting,omitempty" jsonschema:"minimum=1"`
	Running  int `json:"running,omitempty" jsonschema:"minimum=1"`
	Retrying int `json:"retrying,omitempty" jsonschema:"minimum=1"`
	Held     int `json:"held,omitempty" jsonschema:"minimum=1"`
	Dead     int `json:"dead,omitempty" jsonschema:"minimum=1"`
}

// String lists the states that have jobs, as in "30 waiting, 2 held".
func (c JobCounts) String() string {
	var parts []string
	for i, n := range []int{c.Waiting, c.Running, c.Retrying, c.Held, c.Dead} {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", [...]string{"waiting", "running", "retrying", "held", "dead"}[i]))
		}
	}
	return strings.Join(parts, ", ")
}

// BulkPosition says how a bulk action continues.
type BulkPosition struct {
	// What the action would cover. Only in the response to a dry run.
	Matched *int `json:"matched,omitempty" jsonschema:"ref=Matched"`
	// The cursor of the next request. Absent at the end.
	Next string `json:"next,omitempty"`
}

// DeadLetterPurge has the parameters of DELETE /dlq. Only Queue is required.
type DeadLetterPurge struct {
	Queue string
	Filter
	ID     *int64 // of one dead letter
	DryRun bool
	Cursor string // Next of the previous response
}
