package consume_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

// withLetters returns a broker at which each of the unordered groups has dead-lettered all n messages of the queue q.
func withLetters(t *testing.T, n, partitions int, groups ...string) broker {
	t.Helper()
	b := broker{enginetest.OpenStoredLog(t, storetest.Isolated(t))}
	b.Must(enginetest.ErrorOf(b.Configure(t.Context(), "q", queen.OptionsPatch{Unordered: new(true), DedupWindowSeconds: new(0)})))
	b.fill(n, partitions, n, []byte("1"))
	for _, group := range groups {
		for range partitions {
			b.reject("q", group)
		}
	}
	b.Want(b.Count("dead_letters"), n*len(groups))
	return b
}

// copies returns the number of records behind the first n, and the number of commits that wrote them.
func (b broker) copies(n int) []int {
	return []int{
		enginetest.Query[int](b.T, b.DB, `SELECT sum(end_offset - base_offset + 1) FROM log_segments`) - n,
		enginetest.Query[int](b.T, b.DB, `SELECT count(DISTINCT xmin::text) FROM kv`),
	}
}

//tier:gate
func TestReplayCopiesInBatches(t *testing.T) {
	t.Parallel()
	const n = 300
	b := withLetters(t, n, 3, "g", "h")
	results, err := b.ReplayDeadLetters(t.Context(), queen.DeadQuery{Queue: "q", Limit: 1000})
	b.Must(err)
	places := map[string]string{}
	for _, r := range results {
		b.Must(r.Err)
		place, id := fmt.Sprint(r.Pushed.Partition, "/", r.Pushed.Offset), string(r.Letter.Message.TransactionID)
		b.Want(place, fmt.Sprint(r.Letter.Message.Partition, "/", r.Letter.Message.Offset+n/3)) // in the order of the originals
		places[place] = id
	}
	b.Want([]int{len(results), len(places), b.Count("dead_letters"), b.Count("job_outcomes WHERE outcome = 'replayed'")}, []int{2 * n, n, 0, 2 * n})
	b.Want(b.copies(n), []int{n, 3})
}

//tier:gate
func TestReplayReturnsToGroupsInBatches(t *testing.T) {
	t.Parallel()
	const n = 150
	b := withLetters(t, n, 3, "g", "h")
	b.Want(b.replay(queen.DeadQuery{Queue: "q", ToGroup: true, Limit: 2*n - 1}), strings.Repeat("+", 2*n-1))
	b.Want([]int{b.Count("share_retries"), b.Count("(SELECT DISTINCT xmin::text FROM share_retries) x")}, []int{2*n - 1, 3})
	b.Want(len(enginetest.PopBatch(t, b.Broker, queen.PopRequest{Queue: "q", Group: "g", Batch: n}).Messages) >= n/3, true)
}

//tier:gate
func TestReplayBatchFailsOnlyTheJobThatIsBeingCompleted(t *testing.T) {
	t.Parallel()
	b := withLetters(t, 40, 1, "g")
	// The open transaction holds what queen.complete would.
	tx, err := b.Pool.Begin(t.Context())
	b.Must(err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	b.Must(enginetest.ErrorOf(tx.Exec(t.Context(), storetest.SQL(`SELECT replay_receipts(ARRAY[id]) FROM dead_letters WHERE record_offset = 20`))))
	b.Want(b.replay(queen.DeadQuery{Queue: "q"}), strings.Repeat("+", 20)+"-"+strings.Repeat("+", 19))
	b.Must(tx.Rollback(t.Context()))
	b.Want(b.replay(queen.DeadQuery{Queue: "q"}), "+")
	b.Want(b.copies(40)[0], 40)
}

//tier:gate
func TestReplayBatchesStoreNothingTwice(t *testing.T) {
	t.Parallel()
	const n = 60
	b := withLetters(t, n, 2, "g", "h")
	var replays sync.WaitGroup
	for _, limit := range []int{7, 50, 1000} {
		replays.Go(func() { b.replay(queen.DeadQuery{Queue: "q", Limit: limit}) })
	}
	replays.Wait()
	b.replay(queen.DeadQuery{Queue: "q", Limit: 1000})
	b.Want([]int{b.copies(n)[0], b.Count("dead_letters")}, []int{n, 0})
}
