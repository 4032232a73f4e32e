package store

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// A job is a message as one group sees it. Nothing is stored for one that succeeds: its state follows from the
// group's offsets, leases and retries, and from the dead letters.

// JobGroup describes a group in one queue.
type JobGroup struct {
	Kind    GroupKind // empty without a subscription
	Paused  bool
	Offsets bool // it has committed offsets; only checked without a subscription, and in a topic
	Kafka   bool // Kafka consumers read for it, and keep their own positions
	Others  bool // it has no subscription, and the queue has another group
	// SinkWaits holds the longest waits that the group's sinks have reported for records. Each has a partition and an offset.
	SinkWaits []SinkWait
}

// JobGroup describes a group, or returns ErrNotFound if the queue is deleted.
func (db *DB) JobGroup(ctx context.Context, g GroupQueue, kafka *KafkaGroup) (JobGroup, error) {
	slot, id := kafka.params()
	return only(queryRows(ctx, db, jobGroupSQL, namedArgs{{"queue", g.Queue}, {"group", g.Group}, {"slot", slot}, {"id", id}}, pgx.RowToStructByPos[JobGroup]))
}

// Filter selects jobs or dead letters. A zero field matches everything.
type Filter struct {
	Partition int64
	Error     string    // a text that the error contains
	From, To  time.Time // of the latest failure; To is not included
}

// JobRow is the state of a job.
type JobRow struct {
	Offset     int64
	State      string // waiting, running, retrying, held, finished or dead
	Deliveries int    // for a dead letter, a lower bound
	Failures   int
	LastError  string
	Until      *time.Time // the end of its lease or delay
	Letter     int64      // the id of its dead letter, or 0
	FailedAt   *time.Time // its latest failure or expired lease
}

// JobStates returns the state of each offset, in order.
func (db *DB) JobStates(ctx context.Context, k ShareKey, offsets []int64) ([]JobRow, error) {
	return queryRows(ctx, db, jobStatesSQL, namedArgs{{"group", k.Group}, {"partition", k.Partition}, {"offsets", offsets}}, pgx.RowToStructByPos[JobRow])
}

// StartedJob is a job that its group has begun and not settled.
type StartedJob struct {
	Partition int64
	Name      string // of the partition
	JobRow
}

// StartedJobs returns up to limit such jobs that match f, in a state or in any if that is empty. They are ordered by
// partition id and offset, and start at that pair. total counts up to countMax of them, which must be at
// least limit. The cost does not depend on the backlog.
func (db *DB) StartedJobs(ctx context.Context, g GroupQueue, state string, f Filter, from [2]int64, limit, countMax int) (jobs []StartedJob, total int, err error) {
	jobs, err = queryRows(ctx, db, jobsStartedSQL, namedArgs{
		{"queue", g.Queue},
		{"group", g.Group},
		{"state", orNull(state)},
		{"only", orNull(f.Partition)},
		{"error", orNull(f.Error)},
		{"failed_from", orNull(f.From)},
		{"failed_before", orNull(f.To)},
		{"partition", from[0]},
		{"offset", from[1]},
		{"limit", limit},
		{"count_max", countMax},
	}, func(row pgx.CollectableRow) (j StartedJob, err error) {
		err = row.Scan(&j.Partition, &j.Name, &j.Offset, &j.State, &j.Deliveries, &j.Failures, &j.LastError, &j.Until, &j.FailedAt, &total)
		return j, err
	})
	return jobs, total, err
}

// UnindexedJobs returns up to limit jobs that a group has begun and whose ids have left the index, in the order of StartedJobs.
// It reads only one partition, unless that is 0.
func (db *DB) UnindexedJobs(ctx context.Context, g GroupQueue, partition int64, from [2]int64, limit int) ([]StartedJob, error) {
	return queryRows(ctx, db, jobsUnindexedSQL, namedArgs{
		{"queue", g.Queue}, {"group", g.Group}, {"only", orNull(partition)}, {"partition", from[0]}, {"offset", from[1]}, {"limit", limit},
	}, func(row pgx.CollectableRow) (j StartedJob, err error) {
		err = row.Scan(&j.Partition, &j.Name, &j.Offset, &j.State, &j.Deliveries, &j.Failures, &j.LastError, &j.Until, &j.FailedAt)
		return j, err
	})
}

// JobSelection names the jobs of a bulk retry or cancellation.
type JobSelection struct {
	ID uuid.UUID
	GroupQueue
	Cancel bool
	State  string   // as the request names it; empty for all
	States []string // that it covers
}

// SelectedJobs counts the jobs of a selection.
type SelectedJobs struct {
	Waiting, Running, Retrying, Held int
	More                             bool // further jobs match
}

// SelectJobs stores up to limit jobs that match f in pages for jobsChangeSQL, and counts them. A retry with the
// same id returns the first attempt's result.
func (db *DB) SelectJobs(ctx context.Context, s JobSelection, f Filter, pageSize, limit int) (SelectedJobs, error) {
	return only(queryRows(ctx, db, jobsSelectSQL, namedArgs{
		{"selection", s.ID},
		{"queue", s.Queue},
		{"group", s.Group},
		{"cancel", s.Cancel},
		{"state", s.State},
		{"states", s.States},
		{"only", orNull(f.Partition)},
		{"error", orNull(f.Error)},
		{"failed_from", orNull(f.From)},
		{"failed_before", orNull(f.To)},
		{"page_size", pageSize},
		{"limit", limit},
	}, pgx.RowTo[SelectedJobs]))
}

// JobPosition is how far a group has come in a partition.
type JobPosition struct {
	Next   int64 // the first offset that it has not completed or, with record locks, never acquired
	Lowest int64 // it has finished all offsets below this
}

// JobPositions returns a group's position in each partition, in order.
func (db *DB) JobPositions(ctx context.Context, g GroupQueue, partitions []int64) ([]JobPosition, error) {
	return queryRows(ctx, db, jobPositionsSQL, namedArgs{{"queue", g.Queue}, {"group", g.Group}, {"partitions", partitions}}, pgx.RowToStructByPos[JobPosition])
}

// RetryJob ends the delay of a job that is retrying, or its hold, and returns the state that it had. A retry with the
// same call id returns the first attempt's result.
func (db *DB) RetryJob(ctx context.Context, call uuid.UUID, k ShareKey, offset int64) (was string, err error) {
	return only(query[string](ctx, db, jobRetrySQL, namedArgs{{"call", call}, {"partition", k.Partition}, {"group", k.Group}, {"offset", offset}}))
}

// CancelJob makes a group skip an unfinished job, and returns the state that it had. id is the message's.
// It returns ErrNotFound if the group has no subscription, and ErrTooManyAcked at AckedMax. A retry with the
// same call id returns the first attempt's result.
func (db *DB) CancelJob(ctx context.Context, call uuid.UUID, k ShareKey, offset int64, id []byte) (was string, err error) {
	was, err = only(query[string](ctx, db, jobCancelSQL, namedArgs{
		{"call", call}, {"partition", k.Partition}, {"group", k.Group}, {"offset", offset}, {"id", append([]byte{}, id...)}, {"acked_max", AckedMax},
	}))
	switch was {
	case "unknown":
		return "", ErrNotFound
	case "full":
		return "", ErrTooManyAcked
	}
	return was, err
}

// CanceledJob is a job that was canceled while it was leased.
type CanceledJob struct {
	Partition, Offset int64
	ID                []byte
}

// CanceledJobs returns the canceled jobs of a lease for which it has sent no ack yet.
func (db *DB) CanceledJobs(ctx context.Context, lease uuid.UUID) ([]CanceledJob, error) {
	return queryRows(ctx, db, jobsCanceledSQL, namedArgs{{"lease", lease.String()}}, pgx.RowToStructByPos[CanceledJob])
}

// FailingJobs sums up a group's unfinished jobs that have failed.
type FailingJobs struct {
	GroupQueue
	Jobs        int64
	FailuresMax int // of one job
}

// FailingJobs returns a row for each group that has any. Its cost grows with their number.
func (db *DB) FailingJobs(ctx context.Context) ([]FailingJobs, error) {
	return queryRows(ctx, db, jobsFailingSQL, nil, pgx.RowToStructByPos[FailingJobs])
}

// PauseGroup pauses or resumes a group, and reports whether that changed it. It returns ErrNotFound if the group
// has no subscription. A retry with the same call id returns the first attempt's result.
func (db *DB) PauseGroup(ctx context.Context, call uuid.UUID, g GroupQueue, paused bool) (changed bool, err error) {
	result, err := only(query[*bool](ctx, db, groupPauseSQL, namedArgs{{"call", call}, {"queue", g.Queue}, {"group", g.Group}, {"paused", paused}}))
	if err != nil || result == nil {
		return false, cmp.Or(err, ErrNotFound)
	}
	return *result, nil
}

// PausedGroups lists the paused groups of the queues.
func (db *DB) PausedGroups(ctx context.Context, queues []int64) ([]GroupQueue, error) {
	return queryRows(ctx, db, groupsPausedSQL, namedArgs{{"queues", queues}}, pgx.RowToStructByPos[GroupQueue])
}

// JobBlocker returns the offset of the job for which a job waits, or none. key is the hash of the job's key.
func (db *DB) JobBlocker(ctx context.Context, k ShareKey, offset, key int64) ([]int64, error) {
	return query[int64](ctx, db, jobBlockerSQL, namedArgs{{"partition", k.Partition}, {"group", k.Group}, {"offset", offset}, {"key", key}})
}

// SelectionPage names a page of the jobs that SelectJobs has selected.
type SelectionPage struct {
	Selection    uuid.UUID
	Queue        int64
	Group, State string
	Page         int
}

// PartitionJobs has the offsets of jobs in one partition.
type PartitionJobs struct {
	Partition int64
	Offsets   []int64
}

// RunningJobs returns the running jobs of a page.
func (db *DB) RunningJobs(ctx context.Context, p SelectionPage) ([]PartitionJobs, error) {
	return query[PartitionJobs](ctx, db, jobsPageRunningSQL, namedArgs{
		{"selection", p.Selection}, {"queue", p.Queue}, {"group", p.Group}, {"state", p.State}, {"page", p.Page},
	})
}

// ChangeJobs retries or cancels the jobs of a page, and returns how many it has changed. The result is nil if the selection is gone,
// and negative if the change would exceed AckedMax. ids has the ids of the running jobs, by partition and offset.
func (db *DB) ChangeJobs(ctx context.Context, p SelectionPage, cancel bool, ids map[int64]map[int64][]byte) (*int, error) {
	return only(query[*int](ctx, db, jobsChangeSQL, namedArgs{
		{"selection", p.Selection},
		{"queue", p.Queue},
		{"group", p.Group},
		{"state", p.State},
		{"page", p.Page},
		{"cancel", cancel},
		{"ids", ids},
		{"acked_max", AckedMax},
	}))
}

// JobOutcome returns how a finished job has ended. deleted says that its message is gone.
func (db *DB) JobOutcome(ctx context.Context, k ShareKey, offset int64, deleted bool) (string, error) {
	return only(query[string](ctx, db, jobOutcomeSQL, namedArgs{
		{"partition", k.Partition}, {"group", k.Group}, {"offset", offset}, {"deleted", deleted},
	}))
}

// JobLimit returns the name of the limit that keeps a group from starting a job in a partition, or an empty string.
func (db *DB) JobLimit(ctx context.Context, k ShareKey) (string, error) {
	return only(query[string](ctx, db, jobLimitSQL, namedArgs{{"partition", k.Partition}, {"group", k.Group}}))
}

// WaitingQuery selects a page of waiting jobs.
type WaitingQuery struct {
	Queue          int64
	Group          string
	Only           int64 // a partition, or 0 for all
	Number, From   int64 // the partition number and the offset at which the page starts
	Rows, TotalMax int
}

// WaitingJob is a job that its group has yet to begin.
type WaitingJob struct {
	Number, Partition, Offset int64
	Name, LastError           string
	Deliveries, Failures      int
	Until                     *time.Time
	Total                     int  // the jobs from this page on, up to TotalMax
	Incomplete                bool // the scan has stopped early; its last row then has the partition 0
}

// WaitingJobs returns a page of the jobs that a group has yet to begin, by partition number and offset.
func (db *DB) WaitingJobs(ctx context.Context, q WaitingQuery) ([]WaitingJob, error) {
	return query[WaitingJob](ctx, db, jobsWaitingPageSQL, namedArgs{
		{"queue", q.Queue}, {"group", q.Group}, {"number", q.Number}, {"from", q.From}, {"rows", q.Rows}, {"limit", q.TotalMax}, {"only", q.Only},
	})
}

// JobKey identifies a job.
type JobKey struct {
	Partition int64
	Group     string
	Offset    int64
}

// UnsureJobs returns up to limit jobs after the given one that are held or delay their key for long, and whose messages may be gone.
func (db *DB) UnsureJobs(ctx context.Context, after JobKey, limit int) ([]JobKey, error) {
	return query[JobKey](ctx, db, jobsUnsureSQL, namedArgs{
		{"partition", after.Partition}, {"group", after.Group}, {"offset", after.Offset}, {"limit", limit},
	})
}

// PassedOffsets returns the offsets of records that a group has passed and not begun. They start at the first such record from
// from on, and end after span offsets or below before.
func (db *DB) PassedOffsets(ctx context.Context, k ShareKey, from, before, span int64) ([]int64, error) {
	return query[int64](ctx, db, jobsWaitingSQL, namedArgs{
		{"partition", k.Partition}, {"group", k.Group}, {"from", from}, {"before", before}, {"span", span},
	})
}

// EndedJobs returns the indexes of the jobs that are finished or dead, or whose queue is deleted.
func (db *DB) EndedJobs(ctx context.Context, jobs []JobKey) ([]int, error) {
	return query[int](ctx, db, jobsEndedSQL, namedArgs{
		{"partitions", column(jobs, func(j *JobKey) int64 { return j.Partition })},
		{"groups", column(jobs, func(j *JobKey) string { return j.Group })},
		{"offsets", column(jobs, func(j *JobKey) int64 { return j.Offset })},
	})
}

// HeldCount counts a group's held jobs, and its unfinished jobs that retention has deleted in the last hour.
type HeldCount struct {
	Queue         int64
	Group         string
	Held, Expired int64
}

// HeldJobs counts the held and the expired jobs of each group that has any.
func (db *DB) HeldJobs(ctx context.Context) ([]HeldCount, error) {
	return query[HeldCount](ctx, db, jobsHeldSQL, nil)
}
