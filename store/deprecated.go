package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// Queen no longer calls the methods in this file. They were released, so they must keep working.
// Each needs a test, because nothing else notices when an edit of a SQL function breaks it.

var (
	retentionDueSQL   = statement("retention_due")
	logStartRaiseSQL  = statement("log_start_raise")
	readyListSQL      = statement("ready_list")
	shareLeaseManySQL = statement("share_lease_many")
	timerKeysDueAtSQL = statement("timer_keys_due_at")
	timersDueByKeySQL = statement("timers_due_by_key")
)

// PeerKey returns the fingerprint of the broker's key, or "" if it has none.
//
// Deprecated: Use the field PeerKey of BrokerRow.Endpoints, after checking that Endpoints is not nil.
func (b BrokerRow) PeerKey() string {
	if b.Endpoints == nil {
		return ""
	}
	return b.Endpoints.PeerKey
}

// EnforcesAccess reports whether the broker's version knows about users and ACLs.
//
// Deprecated: Every broker that can run beside this release does.
func (b BrokerRow) EnforcesAccess() bool { return true }

// EnforcesDisabledUsers reports whether the broker's version refuses disabled users.
//
// Deprecated: Every broker that can run beside this release does.
func (b BrokerRow) EnforcesDisabledUsers() bool { return true }

// SupportsOutbox reports whether the broker's release can publish outbox rows.
//
// Deprecated: Every broker that can run beside this release can.
func (b BrokerRow) SupportsOutbox() bool { return true }

// ScanSegments returns a partition's segments in order, starting with the first that ends at or
// above from. It stops at bytesMax bytes or rowsMax rows, but returns at least one segment if there
// is any.
//
// Deprecated: Use [DB.ScanWithAborted].
func (db *DB) ScanSegments(ctx context.Context, partition, from int64, bytesMax, rowsMax int) ([]SegmentRow, error) {
	rows, _, err := db.ScanWithAborted(ctx, partition, from, bytesMax, rowsMax)
	return rows, err
}

// MergeStates returns the state of each pass in up to limit partitions with ids above after.
//
// Deprecated: Use [DB.MergeStatesOf], which takes a list of partitions.
func (db *DB) MergeStates(ctx context.Context, after int64, limit, passes int) ([]MergeState, error) {
	return readRows(ctx, db, db.admin, "find segments to merge", pgx.RowToStructByPos[MergeState], mergeDueSQL, after, limit, passes, nil)
}

// RetentionDue returns a row for each of up to partitionsMax partitions with ids above after. It
// checks the age of up to segmentsMax segments per partition. Rows of log_txns are kept for the
// dedup window, and for at least keepSeconds.
//
// Deprecated: Use [DB.CheckRetention], which takes a list of partitions.
func (db *DB) RetentionDue(ctx context.Context, after int64, partitionsMax, segmentsMax, keepSeconds int) ([]DueRow, error) {
	return readRows(ctx, db, db.admin, "find expired data", func(row pgx.CollectableRow) (d DueRow, err error) {
		var start *int64
		var old *bool
		err = row.Scan(&d.Partition, &start, &old)
		d.LogStart, d.Sidecar = orMinus1(start), old != nil && *old
		return d, err
	}, retentionDueSQL, after, partitionsMax, segmentsMax, keepSeconds)
}

// RaiseLogStart raises the log start offset to start, but never beyond the log's end. It never
// lowers it. It returns the resulting log start, or ErrNotFound.
//
// Deprecated: Use [DB.ApplyRetention] for expired messages, or [DB.PurgeLog] for a given offset.
// PurgeLog also cancels the replays below that offset.
func (db *DB) RaiseLogStart(ctx context.Context, partition, start int64) (int64, error) {
	at, err := only(writeRows(ctx, db, db.admin, "raise log start", pgx.RowTo[*int64], logStartRaiseSQL, partition, start))
	if err == nil && at == nil {
		err = ErrNotFound
	}
	return orMinus1(at), err
}

// MirrorOffsets is CopyMirrorGroup without validate.
//
// Deprecated: Use [DB.CopyMirrorGroup].
func (db *DB) MirrorOffsets(ctx context.Context, group string, kafka *KafkaGroup, share bool, rows []CursorRow) (MirrorGroup, error) {
	copied, err := db.CopyMirrorGroup(ctx, group, kafka, share, rows, false)
	return copied.MirrorGroup, err
}

// Subscribe records where a group starts in the queues. Existing subscriptions are not changed.
//
// Deprecated: Use [DB.SubscribeAs] with an empty kind.
func (db *DB) Subscribe(ctx context.Context, queues []int64, group string, s Subscription) error {
	_, err := db.SubscribeAs(ctx, queues, group, s, "")
	return err
}

// SeekCursors is CommitCursors for a seek within one queue that no earlier consumer can undo. It
// deletes the offsets in these partitions that are pending in Kafka transactions. Unless members
// is nil, it also removes that group's members, and returns their number.
//
// Deprecated: Use [DB.Seek].
func (db *DB) SeekCursors(ctx context.Context, group string, members *KafkaGroup, cursors []CursorRow) (gone []bool, removed int, err error) {
	result, err := db.Seek(ctx, 0, group, members, cursors)
	return result.Gone, result.Removed, err
}

// CheckpointsDue lists the checkpoints for which AdvanceCheckpoint may have work. A group needs one in
// each queue that has more than partitionsMin partitions.
//
// Deprecated: Use [DB.CheckpointsDueFor], which takes the groups that need a checkpoint.
func (db *DB) CheckpointsDue(ctx context.Context, partitionsMin int) ([]Checkpoint, error) {
	return db.checkpointsDue(ctx, partitionsMin, nil, nil)
}

// Ready is a partition that a group could claim.
//
// Deprecated: Use [DB.ScanUnfinished], which returns a [ScanPage] for each selection.
type Ready struct {
	Pair      int // the index of the pair or selection in the request
	Partition int64
	// Unknown means that the group has neither a cursor here nor a subscription to the queue.
	Unknown bool
	In      time.Duration // the time until it can be claimed, by the database's clock
}

// Ready lists up to rowsMax partitions that the groups could claim. The result is only a hint, and
// Claim decides.
//
// Deprecated: Use [DB.ScanUnfinished].
func (db *DB) Ready(ctx context.Context, pairs []GroupQueue, rowsMax int) ([]Ready, error) {
	selections := make([]Selection, len(pairs))
	for i, p := range pairs {
		selections[i] = Selection{Queue: p.Queue, Group: p.Group}
	}
	return db.ReadyIn(ctx, selections, rowsMax)
}

// ReadyIn is Ready for selections, which may name a single partition.
//
// Deprecated: Use [DB.ScanUnfinished].
func (db *DB) ReadyIn(ctx context.Context, selections []Selection, rowsMax int) ([]Ready, error) {
	n := len(selections)
	queues, groups, names := make([]int64, n), make([]string, n), make([]string, n)
	for i, s := range selections {
		queues[i], groups[i], names[i] = s.Queue, s.Group, s.Partition
	}
	scan := func(row pgx.CollectableRow) (r Ready, err error) {
		var ms *int64
		err = row.Scan(&r.Pair, &r.Partition, &r.Unknown, &ms)
		r.Pair--
		if ms != nil {
			r.In = time.Duration(*ms) * time.Millisecond
		}
		return r, err
	}
	return readRows(ctx, db, db.read, "list claimable partitions", scan, readyListSQL, queues, groups, rowsMax, names)
}

// ReleaseLease ends a lease without counting its deliveries. It returns the lease's group and the
// partitions that it released. It is idempotent.
//
// Deprecated: Use [DB.UndoLease] with a nil keep. Unlike ReleaseLease, it does not wait for the
// synchronous standby.
func (db *DB) ReleaseLease(ctx context.Context, lease uuid.UUID) (group string, partitions []int64, err error) {
	return db.releaseLease(ctx, replicated, lease, nil)
}

// DueShares returns two fields of the result of ScanShares.
//
// Deprecated: Use [DB.ScanShares].
func (db *DB) DueShares(ctx context.Context, after ShareKey, rowsMax int) (due []ShareKey, next ShareKey, err error) {
	scan, err := db.ScanShares(ctx, after, rowsMax)
	return scan.Due, scan.Next, err
}

// WholeLease is the result of LeaseWhole for one partition. Unless Lost is set, the group now has no
// message available there.
//
// Deprecated: Use [DB.ApplyShare], which returns a [ShareResult].
type WholeLease struct {
	First, Last int64 // the leased offsets, each of which holds a message; First is -1 if there are none
	Segments    []SegmentRow
	Lost        bool          // another call was faster, and nothing was leased
	Due         time.Duration // until a lock or delay ends; 0 if there is none
}

// LeaseWhole leases all new messages of the leading candidates to an unordered group, while that is simple
// and they fit r.Batch and r.MaxBytes. It returns a result for each candidate that it has served, and waits
// for no lock of another pop or ack. The candidates may have any order, and r.Most is ignored.
//
// After an unknown outcome, call UndoShare with the same call id and then UndoLease.
//
// Deprecated: Use [DB.ApplyShare].
func (db *DB) LeaseWhole(ctx context.Context, call uuid.UUID, r ClaimRequest) (leases []WholeLease, err error) {
	scan := func(row pgx.CollectableRow) (none struct{}, err error) {
		var i int
		var first, last, dueMs, end, base, maxTimestamp pgtype.Int8
		var epoch, records, size pgtype.Int4
		var lost pgtype.Bool
		var createdAt pgtype.Timestamptz
		var header, data []byte
		if err := row.Scan(&i, &first, &last, &lost, &dueMs, &end, &base, &createdAt, &maxTimestamp, &epoch, &records, &size, &header, &data); err != nil {
			return none, err
		}
		if !end.Valid {
			l := WholeLease{First: -1, Last: last.Int64, Lost: lost.Bool, Due: time.Duration(dueMs.Int64) * time.Millisecond}
			if first.Valid {
				l.First = first.Int64
			}
			leases = append(leases, l)
			return none, nil
		}
		leases[i-1].Segments = append(leases[i-1].Segments, SegmentRow{
			Partition: r.Partitions[i-1], End: end.Int64, Base: base.Int64, CreatedAt: createdAt.Time, MaxTimestamp: maxTimestamp.Int64,
			Epoch: epoch.Int32, Records: int(records.Int32), Size: int(size.Int32), Header: header, Data: data,
		})
		return none, nil
	}
	_, err = pollRows(ctx, db, db.write, "lease messages", scan, shareLeaseManySQL,
		call, r.Group, r.Lease, r.Partitions, r.Batch, r.MaxBytes, AckedMax, r.LeaseFor.Milliseconds())
	if err != nil {
		return nil, err
	}
	return leases, nil
}

// TimerQueues returns the names of up to rowsMax queues that have timers, in order.
//
// Deprecated: Use [DB.TimerQueuesAfter].
func (db *DB) TimerQueues(ctx context.Context, rowsMax int) ([]string, error) {
	return db.TimerQueuesAfter(ctx, "", rowsMax)
}

// DueTimers lists the next rowsMax timers to fire. Unless since is 0, it omits timers that have
// been due for longer than since.
//
// Deprecated: Use [DB.FindDueTimers].
func (db *DB) DueTimers(ctx context.Context, since time.Duration, rowsMax int) ([]DueTimer, error) {
	return db.FindDueTimers(ctx, TimerQuery{Since: max(since, 0), RowsMax: rowsMax})
}

// TimerKeysDueAt lists up to rowsMax keys above after, in order, of a queue's timers that are due
// exactly at dueAt.
//
// Deprecated: Each call reads all timers with that due time. Use [DB.FindDueTimers] with TimerQuery.Queue.
func (db *DB) TimerKeysDueAt(ctx context.Context, queue string, dueAt time.Time, after string, rowsMax int) ([]string, error) {
	return readRows(ctx, db, db.read, "find due timers", pgx.RowTo[string], timerKeysDueAtSQL, queue, dueAt, after, rowsMax)
}

// DueTimersByKey is FindDueTimers for keys that TimerKeysDueAt returned for a past time.
//
// Deprecated: Use [DB.FindDueTimers] with TimerQuery.Queue.
func (db *DB) DueTimersByKey(ctx context.Context, queue string, dueAt time.Time, keys []string) ([]DueTimer, error) {
	return readRows(ctx, db, db.read, "find due timers", scanDueTimer, timersDueByKeySQL, queue, dueAt, keys)
}

// FireTimers appends the messages of due timers and deletes the timers, in one autocommit call. The
// timers must be sorted by partition. res holds the result that Append would return for each. fired
// is false for a timer that was deleted, rescheduled, locked or not due. After ErrOutcomeUnknown, a
// retry fires only the timers that the first attempt did not.
//
// Deprecated: Use [DB.FireTimersWithin] with a wait of 0.
func (db *DB) FireTimers(ctx context.Context, timers []FiringTimer) (res []SegmentResult, fired []bool, err error) {
	return db.FireTimersWithin(ctx, timers, 0)
}

// DelayTimer postpones a timer whose message cannot be stored to by from now, and records the
// reason. It does nothing if the timer is locked or has been rescheduled.
//
// Deprecated: Use [DB.DelayTimers].
func (db *DB) DelayTimer(ctx context.Context, t DueTimer, by time.Duration, why string) error {
	return db.DelayTimers(ctx, []TimerDelay{{t, by, why}})
}
