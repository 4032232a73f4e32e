package store

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// SegmentRow is one stored segment.
type SegmentRow struct {
	Partition     int64
	Base, End     int64 // the first and last offset
	CreatedAt     time.Time
	MaxTimestamp  int64 // the partition's largest record timestamp up to End, in ms
	Epoch         int32 // leader epoch
	Records, Size int
	Header, Data  []byte // owned by the caller, which may pass Data to Recycle
	// TotalSize counts the bytes ever written to the partition up to this segment, including those
	// deleted since. Only ScanSegments, ScanWithAborted and ScanRows set it.
	TotalSize int64
	// If the segment is InObject, Data holds references unless Loaded is set. LoadErr says
	// why they could not be resolved.
	Loaded  bool
	LoadErr error
	// NoReadAhead passes ReadSpan.NoReadAhead to the ObjectLoader.
	NoReadAhead bool
}

// ReadSpan asks Read for a partition's segments from an offset on.
type ReadSpan struct {
	Partition, Offset int64
	MaxBytes          int
	// NoReadAhead says that the caller needs no following segments. Reading those from the object store would delay
	// the reads that are needed.
	NoReadAhead bool
}

// SpanRead is the result for one ReadSpan.
type SpanRead struct {
	Found bool // the partition exists; otherwise only Incarnation is set
	// Incarnation is the database epoch in which the watermarks were read. They are invalid in any
	// other.
	Incarnation int32
	LogStart    int64
	NextOffset  int64
	LastStable  int64
	// Segments end at or above the requested offset, and are in order. There are none if that
	// offset is below LogStart.
	Segments []SegmentRow
	Txn      TxnMarks
	Aborted  []AbortedTxn // set by ReadCommitted, in marker order; may extend beyond Segments
}

// Read returns the watermarks and segments of all spans from one snapshot, so every segment lies
// below its span's NextOffset.
//
// MaxBytes limits each span, and bytesMax the total. Earlier spans have priority, but if many spans
// have data, a span may get less than its limit. A span's first segment may exceed MaxBytes if it
// fits the rest of bytesMax. The first segment of the whole result is returned whatever its size.
//
// With committed, it reads up to the last stable offset, which may lie inside the last segment. It then also returns
// the aborted transactions, from the same snapshot.
func (db *DB) Read(ctx context.Context, spans []ReadSpan, bytesMax int, committed bool) ([]SpanRead, error) {
	reads, err := db.querySpans(ctx, spans, bytesMax, committed)
	lists := make([][]SegmentRow, len(reads))
	for i := range reads {
		lists[i] = reads[i].Segments
	}
	db.loadObjects(ctx, lists...)
	return reads, err
}

func (db *DB) querySpans(ctx context.Context, spans []ReadSpan, bytesMax int, committed bool) ([]SpanRead, error) {
	parts := make([]int64, len(spans))
	offsets := make([]int64, len(spans))
	sizes := make([]int64, len(spans))
	for i, s := range spans {
		parts[i], offsets[i], sizes[i] = s.Partition, s.Offset, int64(s.MaxBytes)
	}
	reads := make([]SpanRead, len(spans))
	conn, err := db.acquire(ctx, segmentReadSQL)
	if err != nil {
		return nil, err
	}
	defer conn.Release()
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	rows, err := conn.Query(ctx, segmentReadSQL.text, segmentReadSQL.bind(namedArgs{
		{"partitions", parts}, {"offsets", offsets}, {"sizes", sizes}, {"bytes_max", int64(bytesMax)}, {"committed", committed},
	})...)
	if err == nil {
		err = collectSpans(rows, spans, reads)
	}
	if err := db.callError(segmentReadSQL, conn.Conn(), err); err != nil {
		return nil, err
	}
	epoch := incarnationOf(conn.Conn()).Epoch
	for i := range reads {
		reads[i].Incarnation = epoch
	}
	return reads, nil
}

// collectSpans distributes the rows of the statement segment_read to reads.
func collectSpans(rows pgx.Rows, spans []ReadSpan, reads []SpanRead) error {
	var (
		i                             int
		part                          int64
		start, next, end, base, maxTS *int64
		created                       *time.Time
		epoch                         *int32
		records, size                 *int
		header                        []byte
		data                          rowBuffer
		open, abort                   *int64
		aborted                       []int64
	)
	to := []any{&i, &start, &next, &part, &end, &base, &created, &maxTS, &epoch, &records, &size, &header, &data, &open, &abort, &aborted}
	_, err := pgx.ForEachRow(rows, to, func() error {
		r := &reads[i-1]
		if end == nil && start == nil {
			r.Aborted = abortedTxns(aborted)
			return nil
		}
		if end == nil {
			r.Found, r.LogStart, r.NextOffset, r.Txn = true, *start, *next, txnMarks(orMinus1(open), orMinus1(abort))
			r.LastStable = r.Txn.LastStable(*start, *next)
			return nil
		}
		r.Segments = append(r.Segments, SegmentRow{
			Partition: part, Base: *base, End: *end, CreatedAt: *created, MaxTimestamp: *maxTS,
			Epoch: *epoch, Records: *records, Size: *size, Header: header, Data: data.b, NoReadAhead: spans[i-1].NoReadAhead,
		})
		return nil
	})
	return err
}

// Mark holds a partition's watermarks.
type Mark struct {
	Found       bool  // the partition exists; otherwise the other fields are zero
	Incarnation int32 // the database epoch in which they were read
	LogStart    int64
	NextOffset  int64
	Epoch       int32 // the leader epoch of the newest segment, or -1
	Txn         TxnMarks
}

// Marks returns one Mark per partition, in order, from one snapshot.
func (db *DB) Marks(ctx context.Context, partitions []int64) ([]Mark, error) {
	type numbered struct {
		i int
		m Mark
	}
	scan := func(row pgx.CollectableRow) (n numbered, err error) {
		var open, abort *int64
		err = row.Scan(&n.i, &n.m.LogStart, &n.m.NextOffset, &n.m.Epoch, &open, &abort)
		n.m.Found, n.m.Txn = true, txnMarks(orMinus1(open), orMinus1(abort))
		return n, err
	}
	rows, epoch, err := queryWithEpoch(ctx, db, markListSQL, namedArgs{{"partitions", partitions}}, scan)
	if err != nil {
		return nil, err
	}
	marks := make([]Mark, len(partitions))
	for _, r := range rows {
		marks[r.i-1] = r.m
		marks[r.i-1].Incarnation = epoch
	}
	return marks, nil
}

// SegmentHeader is the header of a segment that ends at End.
type SegmentHeader struct {
	End    int64
	Header []byte
}

// SegmentHeaders returns the headers of a partition's segments, starting with the first that ends
// at or above from. It stops at bytesMax bytes or rowsMax rows, but returns at least one header if
// there is any.
func (db *DB) SegmentHeaders(ctx context.Context, partition, from int64, bytesMax, rowsMax int) ([]SegmentHeader, error) {
	return queryRows(ctx, db, segmentHeadersSQL, namedArgs{
		{"partition", partition}, {"from", from}, {"bytes_max", bytesMax}, {"rows_max", rowsMax},
	}, func(row pgx.CollectableRow) (h SegmentHeader, err error) {
		err = row.Scan(&h.End, &h.Header)
		return h, err
	})
}

// EpochEnd returns the partition's largest leader epoch that is at most epoch, and the offset at
// which the next epoch began or will begin. If no segment of such an epoch remains, found is the
// requested epoch. ok is false if the partition has no segments.
func (db *DB) EpochEnd(ctx context.Context, partition int64, epoch int32) (found int32, end int64, ok bool, err error) {
	type epochEnd struct {
		epoch int32
		end   int64
	}
	scan := func(row pgx.CollectableRow) (e epochEnd, err error) {
		err = row.Scan(&e.epoch, &e.end)
		return e, err
	}
	e, err := only(queryRows(ctx, db, epochEndSQL, namedArgs{{"partition", partition}, {"epoch", epoch}}, scan))
	if errors.Is(err, ErrNotFound) {
		return -1, -1, false, nil
	}
	return e.epoch, e.end, err == nil, err
}

// TxnMarks is a partition's Kafka transaction state at one high watermark. The zero value
// means that no transaction is open and none was aborted.
type TxnMarks struct {
	Open     bool  // a transaction with records in the partition is open
	OpenFrom int64 // with Open: the first offset of the oldest one
	AbortEnd int64 // every aborted record and its marker is below this offset
}

// txnMarks converts the columns open_from and last_abort, with -1 for null.
func txnMarks(openFrom, lastAbort int64) TxnMarks {
	return TxnMarks{Open: openFrom >= 0, OpenFrom: max(openFrom, 0), AbortEnd: lastAbort + 1}
}

// LastStable returns the last stable offset: every transaction with a readable record
// below it has ended.
func (t TxnMarks) LastStable(logStart, next int64) int64 {
	if t.Open {
		return max(t.OpenFrom, logStart)
	}
	return next
}

// LastStable returns the partition's last stable offset.
func (m Mark) LastStable() int64 { return m.Txn.LastStable(m.LogStart, m.NextOffset) }

// AbortedTxn is the offset range of an aborted transaction in one partition.
type AbortedTxn struct {
	ProducerID, FirstOffset, MarkerOffset int64
}

// abortedTxns converts a result of the SQL function aborted_transactions, which pgx
// flattens when it scans into a one-dimensional slice.
func abortedTxns(flat []int64) (txns []AbortedTxn) {
	for ; len(flat) >= 3; flat = flat[3:] {
		txns = append(txns, AbortedTxn{flat[0], flat[1], flat[2]})
	}
	return txns
}

// gaplessRowsMax limits the segments that GaplessEnds examines in one partition.
const gaplessRowsMax = 1000

// OffsetRange is the offsets of a partition from From up to, but not including, To.
type OffsetRange struct{ Partition, From, To int64 }

// GaplessEnds returns for each range an offset below which every offset of the range holds one
// message. It reads no message data, so the offset may be lower than necessary.
func (db *DB) GaplessEnds(ctx context.Context, ranges []OffsetRange) ([]int64, error) {
	ids, from, to := make([]int64, len(ranges)), make([]int64, len(ranges)), make([]int64, len(ranges))
	for i, r := range ranges {
		ids[i], from[i], to[i] = r.Partition, r.From, r.To
	}
	return query[int64](ctx, db, segmentGaplessSQL, namedArgs{{"partitions", ids}, {"from", from}, {"to", to}, {"limit", gaplessRowsMax}})
}
