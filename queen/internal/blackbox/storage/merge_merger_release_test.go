//go:build release

package storage_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

func TestMergingIsInvisible(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 300)
	l.Age()
	before := l.Messages()
	leased, _ := pop(l, queentype.PopRequest{Batch: 2})
	l.Merge()
	l.Want(l.Rows(), "291 299")
	l.Want(l.Messages(), before)
	l.Want(l.Count("log_txns"), 300)
	l.Want(enginetest.PushOne(t, l.Broker, "q", "id-7").MessageID, before[7].ID)

	enginetest.AckAll(t, enginetest.Open(t, storetest.Open(t, l.DB)), leased, queentype.AckCompleted)
	l.Want(l.Count("cursors WHERE next_offset = 2"), 1)
	_, offsets := pop(l, queentype.PopRequest{Group: "late", Batch: 2, From: before[100].CreatedAt})
	l.Want(offsets, "[101 102]")
	oldest := enginetest.Query[time.Time](t, l.DB, `SELECT oldest_at FROM queues q, offset_lag(ARRAY[q.id], '{0}', '{1}', false, '{1}', '{late}')`)
	l.Want(oldest.UnixMicro(), before[101].CreatedAt.UnixMicro())
}

// Two brokers merge and offload while the test reads, leases, compacts and truncates.
func TestMergingRacesEverything(t *testing.T) {
	t.Parallel()
	dir := objects.Directory(t.TempDir())
	eager := func(c *queen.Config) {
		c.ObjectStore, c.MergeAfter, c.LocalRetention = dir, 60*time.Millisecond, 100*time.Millisecond
	}
	l := openMerging(t, 0, eager)
	enginetest.CompactedTopic(t, l.Broker, "c")
	var stop atomic.Bool
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop.Store(true)
	for _, b := range []*enginetest.Broker{l.Broker, enginetest.Open(t, storetest.Open(t, l.DB), eager)} {
		wg.Go(func() {
			for !stop.Load() && !t.Failed() {
				if err := b.Merger.MergeOnce(t.Context(), enginetest.AnyPartition); err != nil {
					t.Error(err)
				}
			}
		})
	}
	const backlog, keys = 20, 12
	var ids, pairs []string
	for i := 0; !t.Failed() && (i < 60 || l.Count("object_references") == 0); i++ {
		ids = append(ids, enginetest.PushOne(t, l.Broker, "q", "").MessageID.String())
		enginetest.AppendPairs(t, l.Broker, "c", enginetest.KeyValue(fmt.Sprint(i%keys), "v"))
		pairs = append(pairs, fmt.Sprintf("%d %d=v", i, i%keys))
		if i < backlog {
			continue
		}
		enginetest.CompactNow(t, l.Broker)
		contents := enginetest.Contents(t, l.Broker, "c")
		l.Want(contents[max(0, len(contents)-keys):], pairs[len(pairs)-keys:])
		var got []string
		for _, m := range enginetest.FetchFrom(t, l.Broker, "q", "", int64(i-backlog)) {
			got = append(got, m.ID.String())
		}
		l.Want(got, ids[i-backlog:])
		p, _ := pop(l, queentype.PopRequest{Wait: time.Minute})
		enginetest.AckAll(t, l.Broker, p, queentype.AckDead)
		l.DeleteBefore(int64(i - backlog))
	}
	l.Want(l.DeadIDs(), ids[:len(ids)-backlog])
}
