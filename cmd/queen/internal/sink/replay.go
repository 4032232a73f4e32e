package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

var errReplayTooOld = badRecordError{errors.New("the replay was not written: a later record may have changed its row. The partition no longer has all later records, " +
	"or has a truncate among them, or partitions were added. If the record is still current, produce it again")}

var errReplayInDoubt = badRecordError{errors.New("the replay was not written: its row has a later record that does not fit the table, and that may or may not have been written. " +
	"If this record is still current, produce it again")}

// checkReplays keeps replayed dead letters from overwriting what later records have written. The table cannot show that a row is
// newer, least of all a deleted one. So this reads the records that the group has finished since.
func (l *lane) checkReplays(ctx context.Context, t *table, topic *api.SinkOrder, records []*record) error {
	byPartition := map[int64][]*record{}
	for _, r := range records {
		if r.isReplay() && r.changesRow() {
			byPartition[r.PartitionID] = append(byPartition[r.PartitionID], r)
		}
	}
	for _, replays := range byPartition {
		if err := l.checkPartitionReplays(ctx, t, topic, replays); err != nil {
			return fmt.Errorf("read the records after a replayed dead letter: %w", err)
		}
	}
	return nil
}

func (l *lane) checkPartitionReplays(ctx context.Context, t *table, topic *api.SinkOrder, replays []*record) error {
	first := replays[0]
	before, err := l.partitionOrder(ctx, first)
	if err != nil {
		return err
	}
	unapplied := map[int64]bool{}
	for _, offset := range before.DeadOffsets {
		unapplied[offset] = true
	}
	for _, r := range replays {
		unapplied[r.Offset] = true
	}
	h, err := l.historyOf(ctx, t, replays, unapplied)
	if err != nil {
		return err
	}
	defer l.histories.put(first.PartitionID, h)
	after, err := l.partitionOrder(ctx, first) // trimming may have run meanwhile
	if err != nil {
		return err
	}
	for _, r := range replays {
		letter, found := h.letters[r.Offset]
		if !found { // PostgreSQL cannot convert its key, so writing it fails
			continue
		}
		t.omitOverwritten(r, letter.row.changesAfter(r.Offset, unapplied))
		// Retention and compaction delete a key's older records first. So if the log has the replay itself, it has the later
		// ones too. Trimming leaves gaps anywhere, and adding partitions moves keys.
		complete := r.Offset+1 == r.GroupOffset || letter.inLog && r.Offset >= h.completeFrom && r.Offset+1 >= after.TrimmedTo
		if r.isWritten() && !t.changesNothing(r) && (!complete || r.CreatedAt.UnixMicro() < topic.GrownAtMicros && !l.AnyOrder) {
			r.failure = errReplayTooOld
		}
	}
	return nil
}

// omitOverwritten removes from a replay the columns that later changes of its row have written. It drops the replay if either is
// a deletion, and makes it a dead letter if a later change may have been skipped.
func (t *table) omitOverwritten(r *record, later []change) {
	if len(later) == 0 {
		return
	}
	overwritten := func(column int) bool {
		return !t.Columns[column].Key && slices.ContainsFunc(later, func(c change) bool { return c.states[column] != omitted })
	}
	r.cells = slices.DeleteFunc(r.cells, func(c cell) bool { return overwritten(c.column) })
	r.resets = slices.DeleteFunc(r.resets, overwritten)
	switch {
	case r.action == deleteRow || slices.ContainsFunc(later, func(c change) bool { return c.deletes && !c.doubtful }):
		r.action = superseded
	case slices.ContainsFunc(later, func(c change) bool { return c.doubtful }):
		r.failure = errReplayInDoubt
	default: // even if nothing is left, the row must exist
		r.action = amendRow
	}
}

// changesNothing reports whether later records have overwritten all of a replay.
func (t *table) changesNothing(r *record) bool {
	return r.action == amendRow && len(r.resets) == 0 && !slices.ContainsFunc(r.cells, func(c cell) bool { return t.Columns[c.column].isUpdated() })
}

// partitionOrder asks what has become of the records of a partition, from a replay on.
func (l *lane) partitionOrder(ctx context.Context, from *record) (got api.SinkOrder, err error) {
	err = l.request(ctx, 0, func(ctx context.Context, c *client.Client) (err error) {
		got, err = c.SinkOrder(ctx, api.SinkOrderRequest{Topic: l.Topic, Group: l.db.group(), PartitionID: from.PartitionID, Offset: from.Offset})
		return err
	})
	return got, err
}
