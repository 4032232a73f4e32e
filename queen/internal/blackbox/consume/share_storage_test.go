//go:build long

package consume_test

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

func TestRejectedRecordsOutliveMergedAndOffloadedSegments(t *testing.T) {
	t.Parallel()
	dir := objects.Directory(t.TempDir())
	q := newTopic(enginetest.OpenStoredLog(t, storetest.Isolated(t), func(c *queen.Config) { c.ObjectStore = dir }), nil, "q")
	q.produce(2, 2, 2, 2)
	q.Want(q.fetch("a", 9), "0-7x1 b1 b3 b5 b7")
	q.Must(q.ack("a", acks(5, 5, reject)))
	q.Age()
	q.Merge()
	q.Want(q.Count(`log_segments WHERE merged_offsets IS NOT NULL AND substr(header, 1, 2) = '\x0301'`), 1)
	q.LogCache.InvalidateAll()
	q.Must(q.ack("a", acks(1, 2, release)))
	q.Want(q.fetch("a", 9), "1-2x2 b1 b3")
	q.Must(q.ack("a", acks(2, 2, reject)))
	q.DeleteBefore(8)
	q.Want(q.letters(), "[5:v1:1:rejected by the consumer 2:v0:2:rejected by the consumer]")
	q.Want(q.Count("object_references WHERE dead"), 1)

	// More than one call of the sweep stores.
	q.produce(1001)
	q.Want(q.fetch("a", 2000), "8-1008x1 b1008")
	q.Must(q.ack("a", acks(8, 1008, reject)))
	q.Want(q.rows("dead_letters"), 1003)
}

func TestFetchSurvivesALostResponseAndReadsAheadLittle(t *testing.T) {
	t.Parallel()
	proxy, db := enginetest.OpenThroughProxy(t)
	registry := prometheus.NewRegistry()
	q := newTopic(enginetest.OpenStoredLog(t, db, func(c *queen.Config) { c.Registry = registry }), nil, "q")
	value := make([]byte, 100<<10)
	for range 20 {
		enginetest.AppendBatch(t, q.Broker, q.at(0), logtest.ValuesBatch(t, logtest.CodecNone, nil, value, value, value))
	}
	q.LogCache.InvalidateAll()
	const member = "member whose response is lost"
	q.Want(q.fetch(member, 1), "0-0x1 b2")
	r := q.request(member, 1)
	r.Acks = []queentype.ShareAcks{{Partition: q.at(0), Batches: []queentype.ShareAckBatch{acks(0, 0, accept)}}}
	proxy.Lose(member)
	q.Want([]any{q.send(r), proxy.Count(), q.position()}, "[1-1x1 b2 1 [1 59]]")

	families, err := registry.Gather()
	q.Must(err)
	sums := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			sums[f.GetName()] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	q.Want([]float64{sums["queen_share_commits_total"], sums["queen_share_acquired_records_total"], sums["queen_share_acknowledged_records_total"]}, "[2 2 1]")
	if n := sums["queen_share_read_ahead_bytes"]; n > 400<<10 {
		t.Errorf("%v bytes are kept, want one segment at most", n)
	}
}

func TestShareGroupIsDeletedInSteps(t *testing.T) {
	t.Parallel()
	q := newTopic(enginetest.OpenStoredLog(t, storetest.Isolated(t)), nil, "q")
	q.Must(q.InitShareGroup(t.Context(), "q", []queentype.QueueRef{{Name: "q"}}))
	for _, step := range []struct{ call, after, next, left int64 }{{1, 0, -1, 1}, {1, 0, -1, 1}, {2, -1, 0, 0}} {
		_, next, err := q.DB.DeleteCursors(t.Context(), [16]byte{byte(step.call)}, "q", store.Fence{}, store.CursorScope{Subscriptions: true}, step.after, 1)
		q.Want([]any{err, next, q.rows("share_partitions"), q.rows("share_groups")}, []any{nil, step.next, step.left, step.left})
	}
}
