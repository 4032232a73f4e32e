package store

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// CompactionRow describes the compaction work in one non-empty partition of a compacted queue.
type CompactionRow struct {
	Queue     int64
	Number    int
	Partition int64
	Now       time.Time // the database's clock

	DirtyRatioMin        float64 // the ratio of dirty to total bytes above which compaction is due
	TombstoneRetentionMs int64

	LogStart int64
	CleanTo  int64 // the end of the compacted range, within which no record supersedes another
	Upto     int64 // nothing at or above it may be compacted yet
	// CleanBytes is the size of the log below CleanTo, and DirtyBytes its size from there to Upto.
	CleanBytes, DirtyBytes int64
	CleanTotal             int64 // the bytes ever written below CleanTo; see SegmentRow.TotalSize
	Overdue                bool  // a dirty record is older than the maximum compaction lag
	Tombstones             bool  // a tombstone is due for removal
}

// CompactionDue checks up to max partitions of compacted queues. It goes in order of (queue,
// number), starting after the given pair.
func (db *DB) CompactionDue(ctx context.Context, afterQueue int64, afterNumber, max int) ([]CompactionRow, error) {
	return queryRows(ctx, db, compactionDueSQL, namedArgs{
		{"queue", afterQueue}, {"number", afterNumber}, {"limit", max},
	}, func(row pgx.CollectableRow) (c CompactionRow, err error) {
		err = row.Scan(&c.Queue, &c.Number, &c.Partition, &c.Now, &c.DirtyRatioMin, &c.TombstoneRetentionMs,
			&c.LogStart, &c.CleanTo, &c.Upto, &c.CleanBytes, &c.CleanTotal, &c.DirtyBytes, &c.Overdue, &c.Tombstones)
		return c, err
	})
}

// ScanWithAborted returns a partition's segments in order, starting with the first that ends at or
// above from. It stops at bytesMax bytes or rowsMax rows, but returns at least one segment if there
// is any. It also returns the aborted transactions that overlap the segments, from the same snapshot.
func (db *DB) ScanWithAborted(ctx context.Context, partition, from int64, bytesMax, rowsMax int) (rows []SegmentRow, aborted []AbortedTxn, err error) {
	rows, aborted, err = db.scan(ctx, partition, from, bytesMax, rowsMax)
	db.loadObjects(ctx, rows)
	return rows, aborted, err
}

// ScanRows returns the same segments as ScanWithAborted, without access to the object store.
func (db *DB) ScanRows(ctx context.Context, partition, from int64, bytesMax, rowsMax int) ([]SegmentRow, error) {
	rows, _, err := db.scan(ctx, partition, from, bytesMax, rowsMax)
	return rows, err
}

func (db *DB) scan(ctx context.Context, partition, from int64, bytesMax, rowsMax int) (rows []SegmentRow, aborted []AbortedTxn, err error) {
	rows, err = queryRows(ctx, db, segmentScanSQL, namedArgs{
		{"partition", partition}, {"from", from}, {"bytes_max", bytesMax}, {"rows_max", rowsMax},
	}, func(row pgx.CollectableRow) (s SegmentRow, err error) {
		var flat []int64
		err = row.Scan(&s.Partition, &s.End, &s.Base, &s.CreatedAt, &s.MaxTimestamp, &s.Epoch,
			&s.Records, &s.Size, &s.Header, &s.Data, &s.TotalSize, &flat)
		aborted = append(aborted, abortedTxns(flat)...)
		return s, err
	})
	return rows, aborted, err
}

// CompactedSegment is a segment from which compaction has removed records.
type CompactedSegment struct {
	End          int64  // the last offset of the original segment
	Was          []byte // the header of the original segment
	NewEnd       int64  // the new last offset; at most End
	Records      int    // 0 deletes the row
	Size         int    // bytes as served
	Header, Data []byte
}

// ErrNotCompacted means that the queue was deleted, or that its policy no longer includes
// compaction.
var ErrNotCompacted = errors.New("the queue is not compacted")

// CompactSegments replaces segments with their compacted versions, in order, and returns how many
// it replaced. It stops at the first segment whose stored row has changed, or that would shorten
// the partition's last segment. It changes nothing else, so a call with an unknown outcome may be
// retried or abandoned. It returns ErrNotCompacted if the queue is no longer compacted.
func (db *DB) CompactSegments(ctx context.Context, partition int64, segs []CompactedSegment) (done int, err error) {
	n, err := only(query[*int](ctx, db, segmentsCompactSQL, editArgs(partition, segs)))
	switch {
	case err != nil:
		return 0, err
	case n == nil:
		return 0, ErrNotCompacted
	}
	for _, s := range segs[:*n] {
		db.vacuumAfterRewrite(ctx, int64(len(s.Data)))
	}
	return *n, nil
}

// TrimSegments replaces segments with versions that have only the kept offsets. It changes nothing and returns false
// if one of them has changed, or a group needs another offset of them.
func (db *DB) TrimSegments(ctx context.Context, partition int64, kept []int64, segs []CompactedSegment) (bool, error) {
	args := append(editArgs(partition, segs), namedArgs{{"kept", kept}}...)
	return only(query[bool](ctx, db, segmentsTrimSQL, args))
}

// editArgs returns the fields of segs as arrays.
func editArgs(partition int64, segs []CompactedSegment) namedArgs {
	var (
		end     = make([]int64, len(segs))
		was     = make([][]byte, len(segs))
		newEnd  = make([]int64, len(segs))
		records = make([]int32, len(segs))
		size    = make([]int32, len(segs))
		header  = make([][]byte, len(segs))
		data    = make([][]byte, len(segs))
	)
	for i, s := range segs {
		end[i], was[i], newEnd[i], records[i], size[i], header[i], data[i] = s.End, s.Was, s.NewEnd, int32(s.Records), int32(s.Size), s.Header, s.Data
	}
	return namedArgs{
		{"partition", partition}, {"end", end}, {"was", was}, {"new_end", newEnd}, {"records", records}, {"size", size}, {"header", header}, {"data", data},
	}
}

// Compacted is the compaction progress of a partition.
type Compacted struct {
	CleanTo    int64
	CleanBytes int64 // the bytes that remain below CleanTo
	CleanTotal int64 // SegmentRow.TotalSize of the last segment that was written below CleanTo
	// TombstonesDue is when the first tombstone below CleanTo may be removed, or zero if there is
	// none.
	TombstonesDue time.Time
}

// CompactionDone records the compaction progress of a partition.
func (db *DB) CompactionDone(ctx context.Context, partition int64, c Compacted) error {
	var due *time.Time
	if !c.TombstonesDue.IsZero() {
		due = &c.TombstonesDue
	}
	_, err := query[struct{}](ctx, db, compactionDoneSQL, namedArgs{
		{"partition", partition}, {"clean_to", c.CleanTo}, {"clean_bytes", c.CleanBytes}, {"clean_total", c.CleanTotal}, {"tombstones_due", due},
	})
	return err
}

// BeginCompaction records which offsets from from to below before each group has finished. It precedes the first pass over them.
func (db *DB) BeginCompaction(ctx context.Context, partition, from, before int64) error {
	_, err := query[struct{}](ctx, db, compactionBeginSQL, namedArgs{{"partition", partition}, {"from", from}, {"before", before}})
	return err
}

// TrimCandidate is a row of trim_due. That function's SQL file describes it.
type TrimCandidate struct {
	EndOffset int64
	Size      int
	Due       bool
	Header    []byte
	Kept      []int64
}

// TrimCandidates returns a page of the segments that end from one offset to below another.
func (db *DB) TrimCandidates(ctx context.Context, partition, from, before int64) ([]TrimCandidate, error) {
	return query[TrimCandidate](ctx, db, trimDueSQL, namedArgs{{"partition", partition}, {"from", from}, {"before", before}})
}
