//go:build long

package write_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// commitAt commits an offset of partition 0 for the Kafka group that is named like the topic.
func (q topic) commitAt(offset int64) {
	q.t.Helper()
	cursors := []queentype.Cursor{{Partition: q.at(0), Offset: offset, Epoch: -1}}
	wantErr(q.t, enginetest.ErrorOf(q.e.CommitOffsets(q.t.Context(), q.name, store.Fence{}, cursors)), nil)
}

// wantLag compares the group's lag in each report. Without lag, no report may have an age.
func (q topic) wantLag(want int64) {
	q.t.Helper()
	count, err := q.e.CountQueue(q.t.Context(), q.name)
	wantErr(q.t, err, nil)
	g := count.Groups[0]
	equal(q.t, "the lag, the depth, and whether there is an age", []any{g.Pending, count.Queues[0].Pending, !g.OldestAt.IsZero()}, fmt.Sprint([]any{want, want, want > 0}))
	view := fmt.Sprintf(`SELECT sum(lag) || ' ' || count(oldest_pending_at) FROM consumer_lag WHERE queue = '%s'`, q.name)
	equal(q.t, "the view", enginetest.Query[string](q.t, q.e.DB, view), fmt.Sprint(want, min(want, 1)))
}

// Many clients commit the offset after the last record that they have received.
func TestDuplicatesAtTheEndAreNoLag(t *testing.T) {
	eachCache(t, func(t *testing.T, e *enginetest.Broker) {
		q := newTopic(t, e, headerIDs)
		wantErr(t, enginetest.ErrorOf(q.produceIDs(0, "a", "b")), nil)
		wantErr(t, enginetest.ErrorOf(q.produceIDs(0, "a", "c", "b", "c")), nil)
		q.wantFound("c", "0@3 stored counts")
		q.commitAt(4)
		q.wantLag(0)
		equal(t, "the end offset", e.CatalogEnd(t, q.name), "4")
	})
}

func TestMarkersAtTheEndAreNoLag(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t), headerIDs)
	p := q.producer("p", false)
	p.sendIDs(nil, 0, "a", "b").end(commit)
	q.commitAt(1)
	q.wantLag(2)
	q.commitAt(2)
	q.wantLag(0)
	p.sendIDs(nil, 0, "a").end(commit) // only a marker is stored
	q.wantLag(0)
	p.sendIDs(nil, 0, "c")
	q.wantLag(0)
	p.end(commit)
	q.wantLag(4)
	equal(t, "the age is that of the record", q.number(`SELECT count(*) FROM consumer_lag l JOIN log_segments s ON s.created_at = l.oldest_pending_at AND s.base_offset = 4`), "1")

	p.sendIDs(nil, 0, "a").end(commit)
	storetest.NewClock(t, q.e.DB).Advance(10 * time.Minute)
	wantErr(t, q.e.Merger.MergeOnce(t.Context(), enginetest.AnyPartition), nil)
	equal(t, "merged rows that end with a marker", q.number(`SELECT count(*) FROM log_segments WHERE base_offset < 5 AND end_offset >= 5`), "1")
	q.commitAt(4)
	q.wantLag(3)
	q.commitAt(5)
	q.wantLag(0)
}
