package store

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// DeadFilter selects dead letters of a queue. A nil or zero field other than Queue matches
// everything.
type DeadFilter struct {
	Queue int64
	Filter
	Group  *string
	IDs    []int64
	Offset *int64
	Among  []string // groups; unlike nil, an empty list matches nothing
	// The range of ids: above AfterID, and up to LastID.
	AfterID, LastID int64
}

// idRange returns the lowest and highest id that can match, which bound the index scan.
func (f *DeadFilter) idRange() (first, last int64) {
	first, last = f.AfterID+1, cmp.Or(f.LastID, math.MaxInt64)
	if len(f.IDs) > 0 {
		return max(first, slices.Min(f.IDs)), min(last, slices.Max(f.IDs))
	}
	return first, last
}

// DeadLetter is a message a group gave up on.
type DeadLetter struct {
	ID            int64 // never reused
	Partition     int64
	PartitionName string
	Group         string
	Offset        int64
	SegmentEnd    int64 // the key of its segment in dead_segments; -1 if the segment was already deleted
	Failures      int   // the number of counted failures
	Reason        string
	DiedAt        time.Time

	aborted *[]int64 // a pointer, so that the struct is comparable
}

// Aborted returns the aborted Kafka transactions that overlap the letter's offset.
func (l DeadLetter) Aborted() []AbortedTxn {
	if l.aborted == nil {
		return nil
	}
	return abortedTxns(*l.aborted)
}

// DeadLetters returns a page of the matching dead letters, oldest first, and their total number.
func (db *DB) DeadLetters(ctx context.Context, f DeadFilter, limit, skip int) (letters []DeadLetter, total int, err error) {
	letters, total, err = db.listDeadLetters(ctx, f, limit, skip, true)
	if err == nil && len(letters) == 0 && skip > 0 {
		_, total, err = db.listDeadLetters(ctx, f, 1, 0, true)
	}
	return letters, total, err
}

// NextDeadLetters returns the oldest matching dead letters. Unlike DeadLetters it does not read the
// others, so it can page through any number of them with DeadFilter.AfterID.
func (db *DB) NextDeadLetters(ctx context.Context, f DeadFilter, limit int) ([]DeadLetter, error) {
	letters, _, err := db.listDeadLetters(ctx, f, limit, 0, false)
	return letters, err
}

// NewestDeadLetter returns an id that no existing dead letter of a queue exceeds, or 0 if there is none.
func (db *DB) NewestDeadLetter(ctx context.Context, queue int64) (int64, error) {
	return only(query[int64](ctx, db, deadLetterNewestSQL, namedArgs{{"queue", queue}}))
}

func (db *DB) listDeadLetters(ctx context.Context, f DeadFilter, limit, skip int, count bool) (letters []DeadLetter, total int, err error) {
	scan := func(row pgx.CollectableRow) (l DeadLetter, err error) {
		err = row.Scan(&l.ID, &l.Partition, &l.PartitionName, &l.Group, &l.Offset, &l.SegmentEnd, &l.Failures, &l.Reason, &l.DiedAt, &total, &l.aborted)
		return l, err
	}
	first, last := f.idRange()
	letters, err = queryRows(ctx, db, deadLetterListSQL, namedArgs{
		{"queue", f.Queue},
		{"first_id", first},
		{"last_id", last},
		{"group", f.Group},
		{"partition", orNull(f.Partition)},
		{"ids", f.IDs},
		{"offset", f.Offset},
		{"error", orNull(f.Error)},
		{"failed_from", orNull(f.From)},
		{"failed_before", orNull(f.To)},
		{"groups", f.Among},
		{"limit", limit},
		{"skip", skip},
		{"count", count},
	}, scan)
	return letters, total, err
}

// DeadLetterGroups returns the sorted names of the groups that have dead letters in a queue.
func (db *DB) DeadLetterGroups(ctx context.Context, queue int64) ([]string, error) {
	return query[string](ctx, db, deadLetterGroupsSQL, namedArgs{{"queue", queue}})
}

// DeadSegment returns a segment that was kept for dead letters, or ErrNotFound if they have been
// deleted.
func (db *DB) DeadSegment(ctx context.Context, partition, end int64) (SegmentRow, error) {
	row, err := only(db.DeadSegments(ctx, []DeadSegmentKey{{partition, end}}, 1))
	if err == nil && row.End < 0 {
		return SegmentRow{}, ErrNotFound
	}
	return row, err
}

// DeadSegmentKey names the segment of a dead letter. End is DeadLetter.SegmentEnd.
type DeadSegmentKey struct{ Partition, End int64 }

// DeadSegments returns the segments of the first keys, up to the one that reaches bytesMax. End is
// -1 for a segment whose dead letters have been deleted.
func (db *DB) DeadSegments(ctx context.Context, keys []DeadSegmentKey, bytesMax int) ([]SegmentRow, error) {
	scan := func(row pgx.CollectableRow) (s SegmentRow, err error) {
		err = row.Scan(&s.Partition, &s.End, &s.Base, &s.CreatedAt, &s.MaxTimestamp, &s.Epoch, &s.Records, &s.Size, &s.Header, &s.Data)
		return s, err
	}
	rows, err := queryRows(ctx, db, deadSegmentsFindSQL, namedArgs{
		{"partitions", column(keys, func(k *DeadSegmentKey) int64 { return k.Partition })},
		{"keys", column(keys, func(k *DeadSegmentKey) int64 { return k.End })},
		{"bytes", max(bytesMax, 1)},
	}, scan)
	db.loadObjects(ctx, rows)
	return rows, err
}

// DeleteDeadLetters deletes dead letters and returns how many existed. A retry with the same call
// id returns the first attempt's result.
func (db *DB) DeleteDeadLetters(ctx context.Context, call uuid.UUID, ids []int64) (int, error) {
	return only(query[int](ctx, db, deadLettersDeleteSQL, namedArgs{{"call", call}, {"ids", ids}}))
}

// PartitionPlace returns a partition's queue name, its own name and its log start offset, or
// ErrNotFound.
func (db *DB) PartitionPlace(ctx context.Context, partition int64) (queue, name string, logStart int64, err error) {
	_, err = only(queryRows(ctx, db, partitionLocateSQL, namedArgs{{"partition", partition}}, func(row pgx.CollectableRow) (_ struct{}, err error) {
		err = row.Scan(&queue, &name, &logStart)
		return struct{}{}, err
	}))
	return queue, name, logStart, err
}

// Replay holds the parameters of dead_letters_replay. That function's SQL file describes them.
type Replay struct {
	Call          uuid.UUID
	Letters, Keys []int64
	Hashes        [][16]byte
	Searched      []int64
	Copies        []LetterCopy
}

// LetterCopy is the offset of a message that has the same id as a dead letter.
type LetterCopy struct {
	Letter int64 `json:"letter"`
	Offset int64 `json:"offset"`
}

// Replayed is the result of a replay for one dead letter.
type Replayed struct {
	Status    string `json:"status"`
	Partition string `json:"partition"`
	Offset    int64  `json:"offset"`
}

// ReplayDeadLetters returns dead letters to their group, and returns a result for each.
func (db *DB) ReplayDeadLetters(ctx context.Context, r *Replay) ([]Replayed, error) {
	return only(query[[]Replayed](ctx, db, deadLettersReplaySQL, namedArgs{
		{"call", r.Call}, {"letters", r.Letters}, {"keys", r.Keys}, {"hashes", r.Hashes}, {"copies", r.Copies}, {"searched", r.Searched},
	}))
}

// IDCopy is the place of a message with an id hash.
type IDCopy struct {
	Partition, Offset int64
	Hash              [16]byte
}

// ReplayCopies finds id hashes, each in its element of partitions, from the group's lowest unfinished offset on. No pair may occur twice.
// For each partition, a row with a hash of zeros has the offset below which the search is complete.
func (db *DB) ReplayCopies(ctx context.Context, group string, partitions []int64, hashes [][16]byte) ([]IDCopy, error) {
	return query[IDCopy](ctx, db, replayCopiesSQL, namedArgs{{"partitions", partitions}, {"hashes", hashes}, {"group", group}})
}

// DeadCopy is a segment that was copied for dead letters.
type DeadCopy struct {
	Partition, Key int64
	Letters        []int64 // their offsets; nil unless the copy is worth trimming
}

// DeadCopies returns up to limit of the segments that were copied for dead letters, after a key.
func (db *DB) DeadCopies(ctx context.Context, after DeadSegmentKey, limit int) ([]DeadCopy, error) {
	return query[DeadCopy](ctx, db, deadSegmentsTrimmableSQL, namedArgs{{"partition", after.Partition}, {"key", after.End}, {"limit", limit}})
}

// TrimDeadSegment replaces a copied segment with one that has only the offsets kept, unless it has gained a dead letter at another offset.
func (db *DB) TrimDeadSegment(ctx context.Context, key DeadSegmentKey, kept []int64, e *CompactedSegment) error {
	_, err := query[struct{}](ctx, db, deadSegmentTrimSQL, namedArgs{
		{"partition", key.Partition},
		{"key", key.End},
		{"new_end", e.NewEnd},
		{"kept", kept},
		{"records", e.Records},
		{"size", e.Size},
		{"was", e.Was},
		{"header", e.Header},
		{"data", e.Data},
	})
	return err
}
