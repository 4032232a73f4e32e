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
}

// JobGroup describes a group, or returns ErrNotFound if the queue is deleted.
func (db *DB) JobGroup(ctx context.Context, g GroupQueue, kafka *KafkaGroup) (JobGroup, error) {
	slot, id := kafka.params()
	return only(queryRows(ctx, db, jobGroupSQL, Args{{"queue", g.Queue}, {"group", g.Group}, {"slot", slot}, {"id", id}}, pgx.RowToStructByPos[JobGroup]))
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
	return queryRows(ctx, db, jobStatesSQL, Args{{"group", k.Group}, {"partition", k.Partition}, {"offsets", offsets}}, pgx.RowToStructByPos[JobRow])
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
	jobs, err = queryRows(ctx, db, jobsStartedSQL, Args{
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
	return queryRows(ctx, db, jobsUnindexedSQL, Args{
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

// SelectJobs stores up to limit jobs that match f in pages for JobsChangeSQL, and counts them. A retry with the
// same id returns the first attempt's result.
func (db *DB) SelectJobs(ctx context.Context, s JobSelection, f Filter, pageSize, limit int) (SelectedJobs, error) {
	return only(queryRows(ctx, db, jobsSelectSQL, Args{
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
	return queryRows(ctx, db, jobPositionsSQL, Args{{"queue", g.Queue}, {"group", g.Group}, {"partitions", partitions}}, pgx.RowToStructByPos[JobPosition])
}

// RetryJob ends the delay of a job that is retrying, or its hold, and returns the state that it had. A retry with the
// same call id returns the first attempt's result.
func (db *DB) RetryJob(ctx context.Context, call uuid.UUID, k ShareKey, offset int64) (was string, err error) {
	return only(Query[string](ctx, db, jobRetrySQL, Args{{"call", call}, {"partition", k.Partition}, {"group", k.Group}, {"offset", offset}}))
}

// CancelJob makes a group skip an unfinished job, and returns the state that it had. id is the message's.
// It returns ErrNotFound if the group has no subscription, and ErrTooManyAcked at AckedMax. A retry with the
// same call id returns the first attempt's result.
func (db *DB) CancelJob(ctx context.Context, call uuid.UUID, k ShareKey, offset int64, id []byte) (was string, err error) {
	was, err = only(Query[string](ctx, db, jobCancelSQL, Args{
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
	return queryRows(ctx, db, jobsCanceledSQL, Args{{"lease", lease.String()}}, pgx.RowToStructByPos[CanceledJob])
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
	result, err := only(Query[*bool](ctx, db, groupPauseSQL, Args{{"call", call}, {"queue", g.Queue}, {"group", g.Group}, {"paused", paused}}))
	if err != nil || result == nil {
		return false, cmp.Or(err, ErrNotFound)
	}
	return *result, nil
}

// PausedGroups lists the paused groups of the queues.
func (db *DB) PausedGroups(ctx context.Context, queues []int64) ([]GroupQueue, error) {
	return queryRows(ctx, db, groupsPausedSQL, Args{{"queues", queues}}, pgx.RowToStructByPos[GroupQueue])
}
