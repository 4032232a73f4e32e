package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

var (
	retentionDueSQL   = statement("retention_due")
	retentionRaiseSQL = statement("retention_raise")
	logStartRaiseSQL  = statement("log_start_raise")
	segmentsPurgeSQL  = statement("segments_purge")
	txnsPurgeSQL      = statement("txns_purge")
)

// DueRow describes the retention work in one partition.
type DueRow struct {
	Partition int64
	// LogStart is the offset to which the log start may rise, or -1 if nothing has expired.
	LogStart int64
	// Sidecar means that the oldest row of log_txns (the "sidecar") has expired.
	Sidecar bool
}

// RetentionDue returns a row for each of up to partitionsMax partitions with ids above after. It
// checks the age of up to segmentsMax segments per partition. Rows of log_txns are kept for the
// dedup window, and for at least keepSeconds.
func (db *DB) RetentionDue(ctx context.Context, after int64, partitionsMax, segmentsMax, keepSeconds int) ([]DueRow, error) {
	return readRows(ctx, db, db.admin, "find expired data", func(row pgx.CollectableRow) (d DueRow, err error) {
		var start *int64
		var old *bool
		err = row.Scan(&d.Partition, &start, &old)
		d.LogStart, d.Sidecar = orMinus1(start), old != nil && *old
		return d, err
	}, retentionDueSQL, after, partitionsMax, segmentsMax, keepSeconds)
}

// ApplyRetention raises the log start offset as far as RetentionDue would allow now, and returns it,
// or ErrNotFound. It does not race with a seek, a new group or a change of options: while one is in
// flight, it changes nothing and reports postponed.
func (db *DB) ApplyRetention(ctx context.Context, partition int64, segmentsMax int) (start int64, postponed bool, err error) {
	at, err := only(writeRows(ctx, db, db.admin, "raise log start", func(row pgx.CollectableRow) (at *int64, err error) {
		err = row.Scan(&at, &postponed)
		return at, err
	}, retentionRaiseSQL, partition, segmentsMax))
	if err == nil && at == nil {
		err = ErrNotFound
	}
	return orMinus1(at), postponed, err
}

// RaiseLogStart raises the log start offset to start, but never beyond the log's end. It never
// lowers it. It returns the resulting log start, or ErrNotFound.
func (db *DB) RaiseLogStart(ctx context.Context, partition, start int64) (int64, error) {
	at, err := only(writeRows(ctx, db, db.admin, "raise log start", pgx.RowTo[*int64], logStartRaiseSQL, partition, start))
	if err == nil && at == nil {
		err = ErrNotFound
	}
	return orMinus1(at), err
}

// PurgeSegments deletes up to rowsMax segments below the log start, and stops once it has deleted
// bytesMax bytes. It returns the number deleted, and whether more remain.
func (db *DB) PurgeSegments(ctx context.Context, partition int64, rowsMax int, bytesMax int64) (n int, more bool, err error) {
	return purged(pollRows(ctx, db, db.admin, "purge segments", scanPurge, segmentsPurgeSQL, partition, rowsMax, bytesMax))
}

// PurgeSidecar deletes up to rowsMax rows of log_txns that are older than both the dedup window and
// keepSeconds. It stops once it has deleted bytesMax bytes of ids. It also deletes up to rowsMax
// producer states that were unused for producerSeconds. It returns the total deleted, and whether
// more may remain.
func (db *DB) PurgeSidecar(ctx context.Context, partition int64, rowsMax int, bytesMax int64, keepSeconds, producerSeconds int) (n int, more bool, err error) {
	return purged(pollRows(ctx, db, db.admin, "purge dedup IDs", scanPurge, txnsPurgeSQL,
		partition, rowsMax, bytesMax, keepSeconds, producerSeconds))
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
