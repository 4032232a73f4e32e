package store

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// CursorRow is a group's committed offset in a partition.
type CursorRow struct {
	Partition int64
	Offset    int64 // the next offset to read; a commit may pass an offset outside the log
	Epoch     int32 // the leader epoch that the client sent, or -1
	Metadata  []byte

	// Only reads set the fields below.
	Committed   int64 // the offset as the client sent it; differs from Offset if the log did not have it
	CommittedAt time.Time
	Kafka       bool // last written by a Kafka commit
	Queue       string
	TopicID     uuid.UUID
	Number      int // of the partition in its queue
}

// CommitCursors stores committed offsets, and cancels the HTTP leases on those cursors. kafka is
// true for a Kafka client's commit and false for a seek.
//
// An offset beyond the log's end reads back as sent, but the group continues at that end. Likewise,
// if the log was truncated below the offset after the leader epoch that the commit names, the group
// continues at the point of truncation.
//
// gone is true for each cursor that was not stored because its partition does not exist. A commit
// that one with a higher Serial has overtaken is reported as stored. ErrFenced means that nothing
// was stored, because another broker now coordinates the group. A Kafka commit that failed with
// ErrOutcomeUnknown cannot undo a later seek or deletion.
//
// proceed, unless it is nil, is asked before each SQL call. afterReset means that the call would override a seek or a deletion,
// which is wrong if that began after the client gave up.
func (db *DB) CommitCursors(ctx context.Context, group string, under Fence, cursors []CursorRow, kafka bool, proceed func(afterReset bool) bool) (gone []bool, err error) {
	parts, offsets, epochs, metadata := cursorColumns(cursors)
	var committed []int64
	scan := func(row pgx.CollectableRow) (missedReset *uuid.UUID, err error) {
		err = row.Scan(&committed, &missedReset)
		return missedReset, err
	}
	// After a recent seek or deletion, the first call only returns that reset's token.
	var reset *uuid.UUID
	for {
		if proceed != nil && !proceed(reset != nil) {
			return nil, fmt.Errorf("commit offsets of %q: %w: the commit has waited too long", group, ErrUnavailable)
		}
		reset, err = only(queryRows(ctx, db, cursorCommitSQL, namedArgs{
			{"group", group},
			{"slot", under.Slot},
			{"slot_epoch", under.Epoch},
			{"slot_serial", under.Serial},
			{"partition", parts},
			{"offset", offsets},
			{"epoch", epochs},
			{"metadata", metadata},
			{"kafka", kafka},
			{"reset", reset},
			{"commit_set", commitSet(group, under, cursors)},
			{"settled_from", under.SettledFrom},
		}, scan))
		if err != nil {
			return nil, err
		}
		if reset == nil {
			break
		}
	}
	if len(committed) > 0 && committed[0] < 0 {
		return nil, fmt.Errorf("commit offsets of %q: %w", group, ErrFenced)
	}
	return missing(parts, committed), nil
}

// commitSet returns the key of a commit in repeated_commits, or nil if the commit must write all its
// cursors. A single cursor is as cheap to write as that row.
func commitSet(group string, under Fence, cursors []CursorRow) *int64 {
	if under.Epoch == 0 || under.SettledFrom == 0 || len(cursors) < 2 {
		return nil
	}
	text := slices.Grow([]byte(group+"\x00"), 8*len(cursors))
	for i, c := range cursors {
		if i > 0 && c.Partition <= cursors[i-1].Partition {
			return nil // a partition may be named twice
		}
		text = binary.BigEndian.AppendUint64(text, uint64(c.Partition))
	}
	sum := sha256.Sum256(text)
	return new(int64(binary.BigEndian.Uint64(sum[:])))
}

// SeekResult is the result of Seek.
type SeekResult struct {
	Offsets []int64 // per cursor: the offset that was asked for, or the log start if that is higher
	Gone    []bool  // per cursor: its partition does not exist
	Removed int     // Kafka members
}

// Seek is CommitCursors for a seek within one queue that no earlier consumer can undo. It deletes
// the offsets in these partitions that are pending in Kafka transactions. Unless members is nil, it
// also removes that group's members.
//
// The queue may have no partitions yet. A group that is new to the queue is
// subscribed to all its messages. If queue is 0, it is that of the cursors.
func (db *DB) Seek(ctx context.Context, queue int64, group string, members *KafkaGroup, cursors []CursorRow) (SeekResult, error) {
	parts, offsets, epochs, metadata := cursorColumns(cursors)
	slot, id := members.params()
	return only(queryRows(ctx, db, groupSeekSQL, namedArgs{
		{"group", group},
		{"slot", slot},
		{"id", id},
		{"partition", parts},
		{"offset", offsets},
		{"epoch", epochs},
		{"metadata", metadata},
		{"queue", orNull(queue)},
	}, func(row pgx.CollectableRow) (r SeekResult, err error) {
		var stored []int64
		err = row.Scan(&stored, &r.Offsets, &r.Removed)
		r.Gone = missing(parts, stored)
		return r, err
	}))
}

// missing reports for each partition whether the sorted list lacks it.
func missing(partitions, sorted []int64) []bool {
	gone := make([]bool, len(partitions))
	for i, p := range partitions {
		_, found := slices.BinarySearch(sorted, p)
		gone[i] = !found
	}
	return gone
}

// cursorColumns converts offsets to the array parameters of a commit.
func cursorColumns(cursors []CursorRow) (parts, offsets []int64, epochs []int32, metadata [][]byte) {
	n := len(cursors)
	parts, offsets, epochs, metadata = make([]int64, n), make([]int64, n), make([]int32, n), make([][]byte, n)
	for i, c := range cursors {
		parts[i], offsets[i], epochs[i], metadata[i] = c.Partition, c.Offset, c.Epoch, c.Metadata
		if c.Metadata == nil {
			metadata[i] = []byte{} // a nil slice would be NULL
		}
	}
	return parts, offsets, epochs, metadata
}

// Cursors returns a group's committed offsets in the given partitions, or in all if partitions is
// nil. The result is ordered by partition, and omits partitions without a committed offset. An exception
// is a named partition that was created after a Kafka group began to read its queue. Its row has
// the log start, and no CommittedAt.
func (db *DB) Cursors(ctx context.Context, group string, partitions []int64) ([]CursorRow, error) {
	if partitions == nil {
		return queryRows(ctx, db, cursorListSQL, namedArgs{{"group", group}, {"limit", nil}}, scanCursor)
	}
	return queryRows(ctx, db, cursorFindSQL, namedArgs{{"group", group}, {"partitions", partitions}}, scanCursor)
}

func scanCursor(row pgx.CollectableRow) (c CursorRow, err error) {
	var at *time.Time
	err = row.Scan(&c.Partition, &c.Offset, &c.Committed, &c.Epoch, &c.Metadata, &at, &c.Kafka, &c.Queue, &c.TopicID, &c.Number)
	if at != nil {
		c.CommittedAt = *at
	}
	return c, err
}

// ErrLeased means that a member of the group holds a lease or a record lock.
var ErrLeased = errors.New("leased")

// Groups returns the sorted names of the groups that have a committed offset.
func (db *DB) Groups(ctx context.Context) ([]string, error) {
	return query[string](ctx, db, groupListSQL, nil)
}

// HasCursors reports whether a group has a committed offset in an existing queue.
func (db *DB) HasCursors(ctx context.Context, group string) (bool, error) {
	return only(query[bool](ctx, db, groupFindSQL, namedArgs{{"group", group}}))
}

// CursorScope selects the committed offsets that DeleteCursors deletes.
type CursorScope struct {
	Partitions    []int64 // nil selects all partitions of Queue
	Queue         int64   // 0 selects all queues
	Subscriptions bool    // the last step also deletes the group's subscriptions in scope

	// Members, if set, is the Kafka consumer group that must have no members.
	Members *KafkaGroup
	// Force removes and counts those members instead, and ends the leases and record locks in Queue.
	Force bool
}

// DeleteCursors runs one step of deleting a group's committed offsets. It deletes up to rowsMax
// offsets in scope, in ascending order of partition and starting above after. Offsets committed
// with a higher Serial are kept. n counts the deleted offsets and subscriptions. next is the value
// of after for the next step, or 0 after the last. A retry with the same call id returns the first
// attempt's result.
//
// The first step also deletes and counts the offsets in scope that are pending in Kafka transactions.
//
// It returns ErrLeased if a cursor of this step is leased. The first step (after is 0) checks every
// cursor in scope. It returns ErrFenced if another broker now coordinates the group, and
// ErrHasMembers for scope.Members. In these cases the step deletes no offset.
func (db *DB) DeleteCursors(ctx context.Context, call uuid.UUID, group string, under Fence, scope CursorScope, after int64, rowsMax int) (n int, next int64, err error) {
	type step struct {
		Refused string
		Deleted int
		After   int64
	}
	slot, id := scope.Members.params()
	s, err := only(query[step](ctx, db, groupDeleteSQL, namedArgs{
		{"call", call},
		{"group", group},
		{"slot", under.Slot},
		{"slot_epoch", under.Epoch},
		{"slot_serial", under.Serial},
		{"queue", orNull(scope.Queue)},
		{"partition", scope.Partitions},
		{"subscriptions", scope.Subscriptions},
		{"after", after},
		{"rows", rowsMax},
		{"id_slot", slot},
		{"id", id},
		{"force", scope.Force},
	}))
	switch {
	case err != nil:
		return 0, 0, err
	case s.Refused == "leased":
		return 0, 0, fmt.Errorf("delete committed offsets of %q: %w", group, ErrLeased)
	case s.Refused == "members":
		return 0, 0, fmt.Errorf("delete committed offsets of %q: %w", group, ErrHasMembers)
	case s.Refused == "fenced":
		return 0, 0, fmt.Errorf("delete committed offsets of %q: %w", group, ErrFenced)
	}
	return s.Deleted, s.After, nil
}

// SetSubscription makes a group start with the messages stored after at, in the partitions where it
// has no committed offset. It returns the names of the group's queues, or none if the group does
// not exist.
func (db *DB) SetSubscription(ctx context.Context, group string, at time.Time) ([]string, error) {
	return query[string](ctx, db, subscriptionSetSQL, namedArgs{{"group", group}, {"at", at}})
}

// NewProducerID returns an id that no producer was given before.
func (db *DB) NewProducerID(ctx context.Context) (int64, error) {
	return only(query[int64](ctx, db, producerIDNewSQL, nil))
}

// SeekEffect is what a seek would do in one partition.
type SeekEffect struct {
	Skipped int64 // unfinished offsets that the group would pass
	Gone    bool  // the log no longer reaches back to the time of the seek
}

// SeekEffects returns, for each partition, the effect of moving a group to its offset. to is zero unless the seek is to a time.
func (db *DB) SeekEffects(ctx context.Context, group string, partitions, offsets []int64, to time.Time) ([]SeekEffect, error) {
	return query[SeekEffect](ctx, db, seekEffectsSQL, namedArgs{
		{"group", group}, {"partitions", partitions}, {"offsets", offsets}, {"time", orNull(to)},
	})
}

// GroupOffset is a group's offset in a partition, as __consumer_offsets shows it.
type GroupOffset struct {
	Queue       int64
	Number      int32
	GroupName   string
	Committed   int64
	LeaderEpoch int32
	Metadata    []byte
	CommittedMs int64
	HTTPLags    bool // an HTTP group has not reached the end of the partition
}

// OffsetsTopicOffsets returns the offsets that __consumer_offsets shows. For each queue, it reads the partitions with the numbers
// from first to below end.
func (db *DB) OffsetsTopicOffsets(ctx context.Context, queues []int64, first, end []int) ([]GroupOffset, error) {
	return query[GroupOffset](ctx, db, offsetsTopicOffsetsSQL, namedArgs{{"queue", queues}, {"first", first}, {"end", end}})
}
