package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// QueueRow is a queue as stored.
type QueueRow struct {
	ID         int64     `json:"id"`
	Name       string    `json:"name"`
	TopicID    uuid.UUID `json:"topic_id"`
	Fixed      bool      `json:"fixed"` // a Kafka topic: its only partitions are "0", "1", …
	Partitions int       `json:"partitions"`
	QueueOptions
	CreatedAt time.Time  `json:"created_at"`
	Version   int64      `json:"version"`    // the catalog version of its last change
	DeletedAt *time.Time `json:"deleted_at"` // only ChangedQueues and DeleteQueue return such rows

	FormerCounts []int     `json:"former_counts"` // the partition counts before each AddPartitions
	GrownAt      time.Time `json:"grown_at"`      // of the last AddPartitions
	AutoCreated  bool      `json:"auto_created"`  // as in NewQueue, until PrepareFirstID or topic_to_queue
	Mirrored     bool      `json:"mirrored"`      // see Mirror
	// FreeNumbers counts the numbers below Partitions that deleted partitions have left free.
	FreeNumbers int    `json:"free_numbers"`
	Intent      Intent `json:"intent"`
	// Declared has the last declared value of each setting.
	Declared map[string]string `json:"declared"`

	KeyPlacement KeyPlacement `json:"key_placement"`
}

// Intent says whether somebody has chosen what a queue is for. A queue of an older release has neither of the values.
type Intent string

// The known intents.
const (
	IntentUnstated Intent = "unstated" // a first use or a bare request has created the queue, and nobody has configured it
	IntentStated   Intent = "stated"
)

// Deleted reports whether the row is the tombstone of a deleted queue.
func (q *QueueRow) Deleted() bool { return q.DeletedAt != nil }

func scanQueue(row pgx.CollectableRow) (q QueueRow, err error) {
	err = row.Scan(&q)
	return q, err
}

// PartitionRow is a partition and its watermarks.
type PartitionRow struct {
	ID, QueueID          int64
	Number               int
	Name                 string
	LogStart, NextOffset int64
	// Incarnation is the database epoch in which the watermarks were read. They are invalid in any
	// other.
	Incarnation int32
	// FirstOffset is an offset below which the partition never had a message. Only lookups by name set it.
	FirstOffset int64
}

func scanPartition(row pgx.CollectableRow) (p PartitionRow, err error) {
	err = row.Scan(&p.ID, &p.QueueID, &p.Number, &p.Name, &p.LogStart, &p.NextOffset)
	return p, err
}

func scanNamedPartition(row pgx.CollectableRow) (p PartitionRow, err error) {
	err = row.Scan(&p.ID, &p.QueueID, &p.Number, &p.Name, &p.LogStart, &p.NextOffset, &p.FirstOffset)
	return p, err
}

// Queues returns the existing queues that have one of the names or topic ids, in no particular
// order.
func (db *DB) Queues(ctx context.Context, names []string, ids []uuid.UUID) ([]QueueRow, error) {
	return queryRows(ctx, db, queueFindSQL, namedArgs{{"names", names}, {"ids", uuidArrayOf(ids)}}, scanQueue)
}

// CatalogVersion returns the number raised by every change of queues and partitions, except the
// partitions that an HTTP queue gets beyond 1,000. A reader that sees a version sees all changes up to it.
func (db *DB) CatalogVersion(ctx context.Context) (int64, error) {
	return only(query[int64](ctx, db, catalogVersionSQL, nil))
}

// CatalogChanges is the result of ChangedQueues.
type CatalogChanges struct {
	Version int64 // the current catalog version; the result covers all changes up to it
	// Swept means that Queues is incomplete: a queue was deleted after the requested version, and
	// its tombstone has already been removed.
	Swept  bool
	Queues []QueueRow
}

// ChangedQueues returns the queues changed after a catalog version, in the order
// of their changes, deleted ones included until they are swept.
func (db *DB) ChangedQueues(ctx context.Context, version int64) (CatalogChanges, error) {
	var c CatalogChanges
	_, err := queryRows(ctx, db, queueChangedSQL, namedArgs{{"version", version}}, func(row pgx.CollectableRow) (struct{}, error) {
		var swept int64
		var q *QueueRow
		err := row.Scan(&c.Version, &swept, &q)
		c.Swept = swept > version
		if q != nil {
			c.Queues = append(c.Queues, *q)
		}
		return struct{}{}, err
	})
	return c, err
}

// Partitions returns a queue's partitions with numbers in [from, below), in order. Only deleted
// idle partitions leave gaps in the numbers.
func (db *DB) Partitions(ctx context.Context, queueID int64, from, below int) ([]PartitionRow, error) {
	return inEpoch(queryWithEpoch(ctx, db, partitionListSQL, namedArgs{{"queue", queueID}, {"from", from}, {"below", below}}, scanPartition))
}

// inEpoch sets the database epoch in which rows were read.
func inEpoch(rows []PartitionRow, epoch int32, err error) ([]PartitionRow, error) {
	for i := range rows {
		rows[i].Incarnation = epoch
	}
	return rows, err
}

// PartitionByName returns one partition of a queue, or ErrNotFound.
func (db *DB) PartitionByName(ctx context.Context, queueID int64, name string) (PartitionRow, error) {
	return only(db.PartitionsByName(ctx, queueID, []string{name}))
}

// PartitionsByName returns those of the named partitions that exist. A deleted queue has none.
func (db *DB) PartitionsByName(ctx context.Context, queueID int64, names []string) ([]PartitionRow, error) {
	return inEpoch(queryWithEpoch(ctx, db, partitionsFindSQL, namedArgs{{"queue", queueID}, {"names", names}}, scanNamedPartition))
}

// CreatePartitions is PartitionsByName, but first creates the missing partitions of an HTTP queue. They
// are durable only once a later write has committed.
func (db *DB) CreatePartitions(ctx context.Context, queueID int64, names []string) ([]PartitionRow, error) {
	return inEpoch(queryWithEpoch(ctx, db, partitionsCreateSQL, namedArgs{{"queue", queueID}, {"names", names}}, scanNamedPartition))
}

// NewQueue describes the queue that CreateQueue creates. Zero fields are not replaced by defaults.
type NewQueue struct {
	Name       string
	Fixed      bool
	Partitions int // 0 unless Fixed is set
	QueueOptions
	AutoCreated bool              // created by a lookup; see PrepareFirstID and topic_to_queue
	Intent      Intent            // if empty, it is stated unless AutoCreated is set
	Declared    map[string]string // see QueueRow
}

// CreateQueue creates a queue with the partitions "0" to "n-1", or returns ErrExists. A retry with
// the same call id returns the first attempt's result.
func (db *DB) CreateQueue(ctx context.Context, call uuid.UUID, q NewQueue) (QueueRow, error) {
	columns := struct {
		QueueOptions
		Intent   Intent            `json:"intent,omitempty"`
		Declared map[string]string `json:"declared,omitzero"`
	}{q.withoutNulls(), q.Intent, q.Declared}
	row, err := found(query[*QueueRow](ctx, db, queueCreateSQL, namedArgs{
		{"call", call}, {"name", q.Name}, {"fixed", q.Fixed}, {"partitions", q.Partitions}, {"options", columns}, {"auto", q.AutoCreated},
	}))
	if errors.Is(err, ErrNotFound) {
		return row, fmt.Errorf("create queue %q: %w", q.Name, ErrExists)
	}
	return row, optionsError(err)
}

// withoutNulls returns options that SQL can store.
func (o QueueOptions) withoutNulls() QueueOptions {
	if o.Configs == nil {
		o.Configs = map[string]string{}
	}
	if o.RetentionGroups == nil {
		o.RetentionGroups = []string{}
	}
	if o.WorkerGroups == nil {
		o.WorkerGroups = []string{}
	}
	return o
}

// PrepareFirstID gives a topic a dedup window, unless somebody has set one. Only the first call has an effect.
func (db *DB) PrepareFirstID(ctx context.Context, queueID int64, windowSeconds int) error {
	_, err := query[bool](ctx, db, queueFirstIDSQL, namedArgs{{"queue", queueID}, {"window", windowSeconds}})
	return err
}

// EnsurePartition returns a queue and one of its partitions, and creates either if it is missing. A
// new queue is an HTTP queue with default options. If a fixed queue lacks the partition,
// EnsurePartition returns the queue's row and ErrNotFound.
func (db *DB) EnsurePartition(ctx context.Context, queue, partition string) (QueueRow, PartitionRow, error) {
	type pair struct {
		q QueueRow
		p PartitionRow
	}
	scan := func(row pgx.CollectableRow) (r pair, err error) {
		err = row.Scan(&r.q, &r.p.ID, &r.p.Number, &r.p.Name, &r.p.LogStart, &r.p.NextOffset)
		r.p.QueueID = r.q.ID
		return r, err
	}
	rows, epoch, err := queryWithEpoch(ctx, db, partitionEnsureSQL, namedArgs{{"queue", queue}, {"partition", partition}}, scan)
	r, err := only(rows, err)
	r.p.Incarnation = epoch
	if err == nil && r.p.ID == 0 {
		return r.q, PartitionRow{}, fmt.Errorf("partition %q of queue %q: %w", partition, queue, ErrNotFound)
	}
	return r.q, r.p, err
}

// EnsurePartitions is EnsurePartition for several partitions in one call. It returns the queue's
// row. A fixed queue is left unchanged.
func (db *DB) EnsurePartitions(ctx context.Context, queue string, partitions []string) (QueueRow, error) {
	return only(queryRows(ctx, db, partitionsEnsureSQL, namedArgs{{"queue", queue}, {"names", partitions}}, scanQueue))
}

// AddPartitions grows a fixed queue to count partitions. added is false if the queue is large
// enough or is not fixed. It returns ErrNotFound if the queue does not exist. A retry with the same
// call id returns the first attempt's result.
func (db *DB) AddPartitions(ctx context.Context, call uuid.UUID, queueID int64, count int) (q QueueRow, added bool, err error) {
	type widened struct {
		Queue QueueRow
		Added bool
	}
	w, err := found(query[*widened](ctx, db, partitionsAddSQL, namedArgs{{"call", call}, {"queue", queueID}, {"count", count}}))
	return w.Queue, w.Added, err
}

// Errors of DeleteQueue, after which the queue still exists.
var (
	// ErrInboundRemains means that the call has deleted only some of the queue's timers and outbox rows. Repeat it.
	ErrInboundRemains = errors.New("timers or outbox rows remain")
	// ErrInboundLocked means that another transaction holds one of them.
	ErrInboundLocked = errors.New("a timer or an outbox row is locked")
)

// DeleteQueue frees a queue's name and hides its rows, which SweepDeleted removes later. When it
// returns, no append to the queue is in flight. It returns ErrNotFound if the queue does not exist.
// A retry with the same call id returns the first attempt's result.
func (db *DB) DeleteQueue(ctx context.Context, call uuid.UUID, id int64) (QueueRow, error) {
	type result struct {
		Queue   *QueueRow
		Inbound string
	}
	r, err := only(queryRows(ctx, db, queueDeleteSQL, namedArgs{{"call", call}, {"id", id}}, pgx.RowToStructByPos[result]))
	switch {
	case err != nil:
		return QueueRow{}, err
	case r.Inbound == "more":
		return QueueRow{}, ErrInboundRemains
	case r.Inbound == "locked":
		return QueueRow{}, ErrInboundLocked
	case r.Queue == nil:
		return QueueRow{}, ErrNotFound
	}
	return *r.Queue, nil
}

// SweepDeleted removes up to rowsMax rows of a deleted queue, and stops once it has removed
// bytesMax bytes. done is true if it found no queue to sweep.
func (db *DB) SweepDeleted(ctx context.Context, rowsMax int, bytesMax int64) (done bool, err error) {
	var last sweepResult
	if p := db.lastSweep.Load(); p != nil {
		last = *p
	}
	next, err := only(queryRows(ctx, db, deletedSweepSQL, namedArgs{
		{"rows", rowsMax}, {"bytes", bytesMax}, {"queue", last.Queue}, {"number", last.Number},
	}, pgx.RowToStructByPos[sweepResult]))
	db.lastSweep.Store(&next)
	return next.Done, err
}

// sweepResult is the result of deleted_sweep. The next call continues at its queue and partition number.
type sweepResult struct {
	Queue  int64
	Number int32
	Done   bool
}

// uuidArrayOf returns ids as a parameter; nil is an empty array.
func uuidArrayOf(ids []uuid.UUID) pgbinary.UUIDArray {
	a := make(pgbinary.UUIDArray, len(ids))
	for i, id := range ids {
		a[i] = id
	}
	return a
}

// EnsureFirstPartition creates the named partition if the queue has no partitions.
// Unlike EnsurePartition, it never recreates a queue that was deleted.
func (db *DB) EnsureFirstPartition(ctx context.Context, queueID int64, name string) error {
	_, err := query[bool](ctx, db, partitionFirstSQL, namedArgs{{"queue", queueID}, {"name", name}})
	return err
}

// Deletions is the result of DeletedQueues.
type Deletions struct {
	Epoch    int32 // the database epoch; versions from different epochs cannot be compared
	Version  int64 // the current catalog version
	TopicIDs []uuid.UUID
	Swept    bool // TopicIDs is incomplete: a tombstone has already been removed
}

// DeletedQueues lists the queues deleted after a catalog version.
func (db *DB) DeletedQueues(ctx context.Context, version int64) (Deletions, error) {
	scan := func(row pgx.CollectableRow) (d Deletions, err error) {
		err = row.Scan(&d.Version, &d.Swept, &d.TopicIDs)
		return d, err
	}
	rows, epoch, err := queryWithEpoch(ctx, db, queueDeletedSQL, namedArgs{{"version", version}}, scan)
	d, err := only(rows, err)
	d.Epoch = epoch
	return d, err
}

// Inbound counts the messages that wait to enter a queue.
type Inbound struct{ Timers, Outbox int }

// CountInbound counts the timers and the outbox rows under a queue's name, each up to limit.
func (db *DB) CountInbound(ctx context.Context, queue string, limit int) (Inbound, error) {
	return only(query[Inbound](ctx, db, queueInboundSQL, namedArgs{{"queue", queue}, {"limit", limit}}))
}

// ConvertUnusedTopic turns a topic into a queue that has the named partition, unless it was written to or its options differ from topic.
func (db *DB) ConvertUnusedTopic(ctx context.Context, queue int64, partition string, topic QueueOptions) error {
	_, err := query[struct{}](ctx, db, topicToQueueSQL, namedArgs{
		{"queue", queue}, {"name", partition}, {"topic", topic}, {"options", DefaultQueueOptions()},
	})
	return err
}
