package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// RetentionCheck describes the retention work in one partition, and when to check it again.
type RetentionCheck struct {
	Partition int64
	// LogStart is the offset to which the log start may rise, or -1 if nothing has expired.
	LogStart int64
	// Sidecar means that the oldest row of log_txns (the "sidecar") has expired.
	Sidecar bool

	Queue int64
	// LastBytes is the size of the segments below LogStart if they are few and the partition's last, and otherwise -1.
	LastBytes  int64
	Quiet      bool           // the newest row of log_txns has expired too
	Idle       bool           // the partition may be deleted
	In         *time.Duration // until time alone may make more due; nil for never. If it has passed, that time is unknown
	Consumable bool           // messages may become due when groups complete them

	Consumption Consumption // zero unless Consumable
}

// Consumption is the progress of the groups for which retention waits in a partition.
type Consumption struct {
	Lowest  int64 // they have finished all lower offsets
	Passed  int64 // they have finished or begun all lower offsets
	Version int64 // changes when a job between the two does
}

// CheckRetention returns a row for each of the given partitions that exists, in ascending id. It
// checks the age of up to segmentsMax segments per partition. Rows of log_txns are kept for the
// dedup window, and for at least keepSeconds.
func (db *DB) CheckRetention(ctx context.Context, partitions []int64, segmentsMax, keepSeconds int) ([]RetentionCheck, error) {
	return queryRows(ctx, db, retentionCheckSQL, namedArgs{
		{"partitions", partitions}, {"segments", segmentsMax}, {"keep_seconds", keepSeconds},
	}, func(row pgx.CollectableRow) (c RetentionCheck, err error) {
		var start, bytes *int64
		err = row.Scan(&c.Partition, &c.Queue, &start, &bytes, &c.Sidecar, &c.Quiet, &c.Idle, &c.In, &c.Consumable,
			&c.Consumption.Lowest, &c.Consumption.Passed, &c.Consumption.Version)
		c.LogStart, c.LastBytes = orMinus1(start), orMinus1(bytes)
		return c, err
	})
}

// raised is a row of retention_raise.
type raised struct {
	Partition, LogStart int64
	Postponed           bool
}

func (db *DB) raise(ctx context.Context, partitions []int64, segmentsMax int) ([]raised, error) {
	return queryRows(ctx, db, retentionRaiseSQL, namedArgs{{"partitions", partitions}, {"segments", segmentsMax}}, pgx.RowToStructByPos[raised])
}

// ApplyRetention raises the log start offset as far as CheckRetention would allow now, and returns it,
// or ErrNotFound. It does not race with a seek, a new group or a change of options: while one is in
// flight, it changes nothing and reports postponed.
func (db *DB) ApplyRetention(ctx context.Context, partition int64, segmentsMax int) (start int64, postponed bool, err error) {
	r, err := only(db.raise(ctx, []int64{partition}, segmentsMax))
	if err != nil {
		return -1, false, err
	}
	return r.LogStart, r.Postponed, nil
}

// PurgeExpired is ApplyRetention and one step of PurgeSegments for many small partitions. It skips those
// that are locked. It returns the log starts by partition, also if the second step fails.
func (db *DB) PurgeExpired(ctx context.Context, partitions []int64, segmentsMax int) (starts map[int64]int64, err error) {
	rows, err := db.raise(ctx, partitions, segmentsMax)
	if err != nil {
		return nil, err
	}
	starts = make(map[int64]int64, len(rows))
	for _, r := range rows {
		starts[r.Partition] = r.LogStart
	}
	_, err = query[struct{}](ctx, db, segmentsPurgeManySQL, namedArgs{{"partitions", partitions}, {"segments_max", segmentsMax}})
	return starts, err
}

// DeleteIdlePartitions deletes those of a queue's partitions that CheckRetention would report as idle now,
// and returns them. It skips those that are in use.
func (db *DB) DeleteIdlePartitions(ctx context.Context, queue int64, partitions []int64, keepSeconds int) ([]int64, error) {
	return only(query[[]int64](ctx, db, partitionsDeleteIdleSQL, namedArgs{{"queue", queue}, {"partitions", partitions}, {"keep_seconds", keepSeconds}}))
}

// PurgeSegments deletes up to rowsMax segments below the log start, and stops once it has deleted
// bytesMax bytes. It returns the number deleted, and whether more remain.
func (db *DB) PurgeSegments(ctx context.Context, partition int64, rowsMax int, bytesMax int64) (n int, more bool, err error) {
	return purged(queryRows(ctx, db, segmentsPurgeSQL, namedArgs{{"partition", partition}, {"rows", rowsMax}, {"bytes", bytesMax}}, scanPurge))
}

// PurgeSidecar deletes up to rowsMax rows of log_txns that are older than both the dedup window and
// keepSeconds. It stops once it has deleted bytesMax bytes of ids. It also deletes up to rowsMax
// producer states that were unused for producerSeconds. It returns the total deleted, and whether
// more may remain.
func (db *DB) PurgeSidecar(ctx context.Context, partition int64, rowsMax int, bytesMax int64, keepSeconds, producerSeconds int) (n int, more bool, err error) {
	return purged(queryRows(ctx, db, txnsPurgeSQL, namedArgs{
		{"partition", partition}, {"rows", rowsMax}, {"bytes", bytesMax}, {"keep", keepSeconds}, {"producers", producerSeconds},
	}, scanPurge))
}

// PurgeSidecars is one step of PurgeSidecar in each of the ascending partitions.
func (db *DB) PurgeSidecars(ctx context.Context, partitions []int64, rowsMax int, bytesMax int64, keepSeconds, producerSeconds int) error {
	_, err := query[struct{}](ctx, db, txnsPurgeManySQL, namedArgs{
		{"partitions", partitions}, {"rows", rowsMax}, {"bytes", bytesMax}, {"keep", keepSeconds}, {"producers", producerSeconds},
	})
	return err
}

// purge is the result of one purge step.
type purge struct {
	n    int
	more bool
}

func scanPurge(row pgx.CollectableRow) (p purge, err error) {
	err = row.Scan(&p.n, &p.more)
	return p, err
}

func purged(rows []purge, err error) (int, bool, error) {
	p, err := only(rows, err)
	return p.n, p.more, err
}

// purgeReplaysMax limits the replays that one call cancels. It holds the partition's lock, and must
// end within the statement timeout.
const purgeReplaysMax = 10_000

// PurgeLog serves a user's purge. It raises the log start offset to before, but never beyond the
// log's end, and never lowers it. It also turns the unfinished replays of offsets below
// before back into dead letters. It returns the resulting log start, or ErrNotFound.
//
// at is zero unless before was derived from that time. The replays of messages that had left the log
// then stay unless they are older. Beyond 10,000 replays, it takes several commits.
func (db *DB) PurgeLog(ctx context.Context, partition, before int64, at time.Time) (int64, error) {
	type step struct{ LogStart, Resume *int64 }
	var timestamp *int64
	if !at.IsZero() {
		timestamp = new(at.UnixMilli())
	}
	for {
		s, err := only(queryRows(ctx, db, logPurgeSQL, namedArgs{
			{"partition", partition}, {"before", before}, {"timestamp", timestamp}, {"replays", purgeReplaysMax},
		}, pgx.RowToStructByPos[step]))
		if err == nil && s.LogStart == nil {
			err = ErrNotFound
		}
		if err != nil || s.Resume == nil {
			return orMinus1(s.LogStart), err
		}
		before, timestamp = *s.Resume, nil
	}
}

// PurgeCalls deletes up to about rowsMax stored call results that are older than keepSeconds and
// newer than after. It returns the number deleted, and the value of after for the next step. The
// zero time starts at the oldest.
func (db *DB) PurgeCalls(ctx context.Context, after time.Time, keepSeconds, rowsMax int) (deleted int, upto time.Time, err error) {
	return db.purgeAfter(ctx, callsPurgeSQL, namedArgs{{"after", after}, {"keep", keepSeconds}, {"rows", rowsMax}})
}

// purgeAfter runs one step of a purge that resumes at the time where the previous step ended.
func (db *DB) purgeAfter(ctx context.Context, sql *sqlStatement, args namedArgs) (deleted int, upto time.Time, err error) {
	type result struct {
		deleted int
		upto    time.Time
	}
	scan := func(row pgx.CollectableRow) (a result, err error) {
		err = row.Scan(&a.deleted, &a.upto)
		return a, err
	}
	a, err := only(queryRows(ctx, db, sql, args, scan))
	return a.deleted, a.upto, err
}

// RetentionPreview counts what retention would delete in some partitions of a queue.
type RetentionPreview struct {
	Messages, Unfinished, Bytes int64
	More                        bool // the queue has further partitions
}

// PreviewRetention counts what other options would delete in the partitions with the numbers from from to below below.
func (db *DB) PreviewRetention(ctx context.Context, queue int64, options QueueOptions, from, below int) (RetentionPreview, error) {
	return only(query[RetentionPreview](ctx, db, retentionPreviewSQL, namedArgs{{"queue", queue}, {"options", options}, {"from", from}, {"below", below}}))
}
