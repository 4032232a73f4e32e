//go:build long

package consume_test

import (
	"strings"
	"sync"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// withLetters returns a broker at which each of the unordered groups has dead-lettered all n messages of the queue q.
func withLetters(t *testing.T, n, partitions int, groups ...string) broker {
	t.Helper()
	b := broker{enginetest.OpenStoredLog(t, storetest.Isolated(t))}
	b.Must(enginetest.ErrorOf(b.Configure(t.Context(), "q", queentype.OptionsPatch{Order: new(queentype.OrderNone), DedupWindowSeconds: new(0)})))
	b.fill(n, partitions, n, []byte("1"))
	for _, group := range groups {
		for range partitions {
			b.reject("q", group)
		}
	}
	b.Want(b.Count("dead_letters"), n*len(groups))
	return b
}

func TestReplayReturnsToGroupsInBatches(t *testing.T) {
	t.Parallel()
	const n = 150
	b := withLetters(t, n, 3, "g", "h")
	b.Want(b.replay(queentype.DeadQuery{Queue: "q", Limit: 2*n - 1}), strings.Repeat("+", 2*n-1))
	b.Want([]int{b.Count("share_retries"), b.Count("(SELECT DISTINCT xmin::text FROM share_retries) x")}, []int{2*n - 1, 3})
	b.Want(len(enginetest.PopBatch(t, b.Broker, queentype.PopRequest{Queue: "q", Group: "g", Batch: n}).Messages) >= n/3, true)
}

func TestConcurrentReplaysReturnNothingTwice(t *testing.T) {
	t.Parallel()
	const n = 60
	b := withLetters(t, n, 2, "g", "h")
	var replays sync.WaitGroup
	for _, limit := range []int{7, 50, 1000} {
		replays.Go(func() { b.replay(queentype.DeadQuery{Queue: "q", Limit: limit}) })
	}
	replays.Wait()
	b.replay(queentype.DeadQuery{Queue: "q", Limit: 1000})
	b.Want([]int{b.Count("share_retries"), b.Count("dead_letters WHERE replay IS NULL")}, []int{2 * n, 0})
}
