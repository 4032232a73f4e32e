package queentype

import (
	"time"

	"queenmq/store"
)

// JobState says how far a group has come with a message.
type JobState string

// The states of a job.
const (
	JobWaiting  JobState = "waiting"  // not delivered yet
	JobRunning  JobState = "running"  // leased
	JobRetrying JobState = "retrying" // to be delivered again
	JobHeld     JobState = "held"     // past its last failure, until it is retried or canceled
	JobFinished JobState = "finished" // completed, canceled, skipped or deleted
	JobDead     JobState = "dead"     // a dead letter
)

// JobRef names a job.
type JobRef struct {
	Queue string
	Group string // empty: the default group
	ID    []byte // may be empty with Offset
	// Partition is needed if several have the id, or if there are too many to search.
	Partition string
	// Offset requires Partition. It is needed if several unfinished messages there have the id.
	Offset *int64
}

// Job is a message as one group sees it.
type Job struct {
	Queue, Group string // an empty Group is the default group
	Kind         store.GroupKind
	Paused       bool // the group
	Kafka        bool // the group is a Kafka consumer group, so the job cannot be canceled
	ID           []byte
	Key          []byte // nil without one, if it is longer than 1 KiB, and if the message was deleted
	Partition    string
	PartitionID  int64
	Offset       int64
	CreatedAt    time.Time // zero if the message was deleted

	State JobState
	// Outcome is empty unless the job is finished. It is then "canceled", "replayed" for a dead letter that an earlier release
	// has appended again, "discarded" for one that was purged, "expired" or "purged" if retention or a purge deleted the unfinished job,
	// "skipped" if it lies before the group's start or a seek has passed it, "committed" if a Kafka offset commit has passed it,
	// "compacted" if compaction may have removed it before it ran, and otherwise "completed".
	Outcome string
	// Result is the JSON value that a completed job has returned, or nil. Lists omit it.
	Result []byte
	// ResultError says why the worker of a completed job could not store its result. Lists omit it.
	ResultError string
	// Attempts counts the deliveries. It is 0 for a finished job, and for a dead letter that 0.8.0 or an older release has stored.
	Attempts  int
	Failures  int
	LastError string    // the latest that a consumer reported, that its lease expired, or why a sink waits for it
	FailedAt  time.Time // its latest failure or expired lease; zero if there is none, or it is not known
	NextRun   time.Time // the end of its delay; zero without one
	LeaseEnd  time.Time // zero unless it is running
	// DeadLetterID is 0 unless it is dead, and for about a second after a share group has rejected it.
	DeadLetterID int64
	// Behind is the job that this one waits for: another of its key, or a held job of its ordered partition. Lists omit it.
	Behind *Job
	// WaitsFor is the limit that keeps the job from starting, if there is one. Lists omit it.
	WaitsFor Limit
}

// Ref returns a reference that names only this job.
func (j *Job) Ref() JobRef {
	return JobRef{Queue: j.Queue, Group: j.Group, ID: j.ID, Partition: j.Partition, Offset: new(j.Offset)}
}

// JobQuery selects a page of a group's jobs.
type JobQuery struct {
	Queue  string
	Group  string   // empty: the default group
	State  JobState // JobWaiting, JobRunning, JobRetrying or JobHeld
	Filter          // must be zero for waiting jobs
	Cursor string   // empty, or Next of the previous page
	Limit  int      // 0: 100; at most 1,000
	// Room, if set, keeps the memory of the page reserved. The caller releases it when it has sent the page.
	Room *AnswerRoom
}

// JobPage is a page of jobs, ordered by partition id and offset. Waiting jobs are ordered by partition number and offset.
// A page can be short or empty without being the last.
type JobPage struct {
	Jobs   []Job
	Next   string // empty after the last page
	Paused bool   // the group
	Kafka  bool   // the group is a Kafka consumer group, which cannot be paused
	// Total counts the jobs from this page on. With TotalCapped, the count has stopped at a limit.
	Total       int
	TotalCapped bool
}

// JobChange is the result of retrying or canceling a job.
type JobChange struct {
	Job     Job      // afterwards
	Was     JobState // before
	Changed bool     // false if the operation does not apply to that state
	Note    string   // why not, or what else the user should know
}

// CanceledJob is a job that was canceled while it was leased.
type CanceledJob struct {
	ID                  []byte
	PartitionID, Offset int64
	// Completed means that the job has left the lease because an SQL transaction completed it. Its worker need not stop.
	Completed bool
}
