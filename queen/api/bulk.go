package api

import (
	"fmt"
	"strings"
	"time"
)

// Filter selects jobs or dead letters. A nil or zero field matches everything, and the broker refuses an empty text.
type Filter struct {
	Error     *string   `json:"error,omitempty"` // a text that the error contains, in the same case
	From      time.Time `json:"from,omitzero"`   // the latest failure was at or after this time
	To        time.Time `json:"to,omitzero"`     // and before this one
	Partition *string   `json:"partition,omitempty"`
	Group     *string   `json:"consumerGroup,omitempty"` // for jobs, nil is the default group
}

// JobsRequest is the body of POST /consumer-groups/{group}/queues/{queue}/retry-jobs and .../cancel-jobs. Queue and
// Group go into the path.
type JobsRequest struct {
	Queue string `json:"-"`
	State string `json:"state,omitempty"` // empty: each state in which the command changes a single job
	Filter
	DryRun bool   `json:"dryRun,omitempty"`
	Cursor string `json:"cursor,omitempty"` // Next of the previous response
}

// JobsChanged is the response to a [JobsRequest].
type JobsChanged struct {
	Changed int       `json:"changed"`
	Skipped int       `json:"skipped,omitempty"` // jobs that have run or changed since the action began
	Capped  bool      `json:"capped,omitempty"`  // more jobs match than one action takes
	Failed  int       `json:"failed,omitempty"`  // dead jobs that could not be replayed
	Note    string    `json:"note,omitempty"`    // why the first of those has failed, or what else to know
	States  JobCounts `json:"states,omitzero"`   // Matched by state
	BulkPosition
}

// JobCounts counts jobs by state.
type JobCounts struct {
	Waiting  int `json:"waiting,omitempty"`
	Running  int `json:"running,omitempty"`
	Retrying int `json:"retrying,omitempty"`
	Held     int `json:"held,omitempty"`
	Dead     int `json:"dead,omitempty"`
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
	Matched *int   `json:"matched,omitempty"` // what the action would cover; only in the response to a dry run
	Next    string `json:"next,omitempty"`    // the cursor of the next request; empty at the end
}

// DeadLetterPurge has the parameters of DELETE /dlq. Only Queue is required.
type DeadLetterPurge struct {
	Queue string
	Filter
	ID     *int64 // of one dead letter
	DryRun bool
	Cursor string // Next of the previous response
}
