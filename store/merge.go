package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// MergeProgress is the offset at which a pass of the merger continues in a partition.
type MergeProgress struct {
	Partition  int64
	Pass       int
	Next       int64
	Compaction string // opaque; the pass starts again when it changes
}

// MergeState describes the segments that a pass has not seen.
type MergeState struct {
	MergeProgress
	Now         time.Time // by the database's clock
	Segments    int       // 0, 1, or 2 for more
	Oldest      time.Time
	Configs     map[string]string // the topic configs, if there are segments
	RetentionMs int64
	CleanTo     int64 // the end of the compacted range, which no merge may straddle
	Below       int64 // segments that end at or above it must not change
}

// MergeStates returns the state of each pass in those of the given partitions that exist.
func (db *DB) MergeStates(ctx context.Context, partitions []int64, passes int) ([]MergeState, error) {
	return queryRows(ctx, db, mergeDueSQL, namedArgs{{"passes", passes}, {"partitions", partitions}}, pgx.RowToStructByPos[MergeState])
}

// MergeCandidate describes a segment without its contents.
type MergeCandidate struct {
	Base, End        int64
	Oldest, Newest   time.Time // creation times of its batches
	Epoch            int32
	Size, HeaderSize int
	Fixed            bool // it is in an object or is an abort marker, and is never merged
}

// MergeCandidates lists up to limit segments that end in [from, below).
func (db *DB) MergeCandidates(ctx context.Context, partition, from, below int64, limit int) ([]MergeCandidate, error) {
	return queryRows(ctx, db, mergeCandidatesSQL, namedArgs{
		{"partition", partition}, {"from", from}, {"below", below}, {"limit", limit},
	}, pgx.RowToStructByPos[MergeCandidate])
}

// SaveMergeProgress stores progress. A pass of a partition may appear only once.
func (db *DB) SaveMergeProgress(ctx context.Context, progress []MergeProgress) error {
	_, err := query[struct{}](ctx, db, mergeProgressSQL, namedArgs{{"progress", progress}})
	return err
}

// MergedSegment replaces one or more adjacent segments.
type MergedSegment struct {
	Partition         int64
	FirstEnd, LastEnd int64       // end offsets of the first and last replaced segment
	Was               [][]byte    // their headers
	Offsets           []int64     // the first offset of each original flush
	Times             []time.Time // and its creation time
	Header, Data      []byte
}

// MergeSegments stores m. It returns false if the segments have changed or may not be
// merged. A call with an unknown outcome may be repeated or abandoned.
func (db *DB) MergeSegments(ctx context.Context, m *MergedSegment) (bool, error) {
	done, err := only(query[bool](ctx, db, segmentsMergeSQL, namedArgs{
		{"partition", m.Partition},
		{"first", m.FirstEnd},
		{"last", m.LastEnd},
		{"was", m.Was},
		{"offsets", m.Offsets},
		{"times", m.Times},
		{"header", m.Header},
		{"data", m.Data},
	}))
	if done {
		db.vacuumAfterRewrite(ctx, int64(len(m.Data)))
	}
	return done, err
}
