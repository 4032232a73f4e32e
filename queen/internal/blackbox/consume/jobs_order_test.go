//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func (q topic) setOrder(order string) error {
	return enginetest.ErrorOf(q.Configure(q.T.Context(), q.name, queentype.OptionsPatch{Merge: true, Order: &order}))
}

// The operator's model test in cmd/queen has the other rules.
func TestAnAcceptedOrderIsInForce(t *testing.T) {
	t.Parallel()
	acquired := func(q topic) string {
		ranges, _, _ := strings.Cut(q.fetch("m", 9), " b")
		return ranges
	}
	runCases(t, map[string]func(topic){
		"in a new share group": func(q topic) {
			q.Must(q.setOrder(queentype.OrderKey))
			q.pushKeyed("ab", "kk")
			q.Want(acquired(q), "0-0x1")
		},
		"unless it has its own": func(q topic) {
			q.set("queen.order", "none")
			q.pushKeyed("ab", "kk")
			q.Want(acquired(q), "0-1x1")
			q.Must(q.setOrder(queentype.OrderKey))
		},
		"in a converted share group": func(q topic) {
			q.pushKeyed("ab", "kk")
			q.Want(acquired(q), "0-1x1")
			q.wantErr(q.setOrder(queentype.OrderKey), queentype.ErrQueueConflict)
			q.Must(q.ack("m", acks(0, 1, queentype.ShareRelease)), q.convertToKeys(), q.setOrder(queentype.OrderKey))
			q.Want(acquired(q), "0-0x2")
		},
		"except in a group whose later pop asks for a stricter one, as a sink of an earlier release does": func(q topic) {
			q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name}, "")
			q.wantErr(q.setOrder(queentype.OrderKey), queentype.ErrQueueConflict)
			q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Order: queentype.OrderPartition}, "")
			q.Must(q.setOrder(queentype.OrderKey))
			q.wantErr(enginetest.ErrorOf(q.ConvertGroup(q.T.Context(), q.name, q.name, queentype.Conversion{KeepOwnOrder: true})), queentype.ErrGroupType)
		},
		"after a cancellation": func(q topic) {
			q.pushKeyed("abc", "kkk")
			q.Must(enginetest.ErrorOf(q.CancelJob(q.T.Context(), queentype.JobRef{Queue: q.name, ID: []byte("a")})), q.setOrder(queentype.OrderKey))
			q.popWith(queentype.PopRequest{Queue: q.name, Batch: 9}, "b1")
		},
		"in a first pop after a pause": func(q topic) {
			q.pushKeyed("ab", "kk")
			for _, paused := range []bool{true, false} {
				q.Must(enginetest.ErrorOf(q.PauseGroup(q.T.Context(), "", q.name, paused)))
			}
			q.popWith(queentype.PopRequest{Queue: q.name, Batch: 9, Order: queentype.OrderKey}, "a1")
		},
		"beside first pops": func(q topic) {
			for round := range 20 {
				q := newTopic(q.StoredLog, q.other, fmt.Sprint(q.name, "-", round))
				q.Must(q.setOrder(queentype.OrderNone))
				var refusal, failure error
				var both sync.WaitGroup
				both.Go(func() { _, failure = q.Pop(q.T.Context(), queentype.PopRequest{Queue: q.name, Group: q.name}) })
				both.Go(func() { refusal = q.setOrder(queentype.OrderKey) })
				both.Wait()
				q.Must(failure)
				q.Want(q.Count(`subscriptions WHERE NOT key_order AND group_name = '`+q.name+`'`) == 1, errors.Is(refusal, queentype.ErrQueueConflict))
			}
		},
		"for a replay behind a returned message": func(q topic) {
			q.push("0", "ab")
			batch := q.popAsItIs("a1 b1")
			q.push("0", "c")
			q.Must(q.settle(batch, "b", queentype.AckDead), q.settle(batch, "a", queentype.AckRetry), q.replay())
			q.Must(q.settle(q.popAsItIs("a2"), "a", queentype.AckCompleted))
			q.Must(q.settle(q.popAsItIs("b1"), "b", queentype.AckCompleted))
			q.popAsItIs("c1")
		},
	})
}
