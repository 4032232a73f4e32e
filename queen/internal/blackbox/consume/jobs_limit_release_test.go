//go:build release

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestBacklogOfALimitedQueueDoesNotStopAPopByLabel(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){"limited backlog": func(free topic) {
		const backlog = delivery.ReadyMax + 1500
		ctx, q, limited := free.T.Context(), jobs{free, true}, free.name+"-limited"
		q.StartTasks("checkpoints", "catalog")
		q.name += "-free"
		q.merge(queentype.OptionsPatch{Namespace: &q.name})
		q.Must(enginetest.ErrorOf(q.Configure(ctx, limited, queentype.OptionsPatch{Namespace: &q.name, MaxLeased: new(1)})))
		for from := 0; from < backlog; from += 500 {
			msgs := make([]queentype.Message, 500)
			for i := range msgs {
				msgs[i] = enginetest.Msg(limited, fmt.Sprint(from+i), "", "l")
			}
			q.Must(q.Push(ctx, msgs)[0].Err)
		}
		r := queentype.PopRequest{Namespace: q.name, Group: q.name, Lease: time.Hour}
		q.popWith(r, "l1")
		q.popWith(r, "") // fills the ready set
		for i, pusher := range []jobs{q, q.elsewhere()} {
			pusher.push(fmt.Sprint(i), "a")
			q.popWith(r, "a1")
			received := q.waitingPop(r)
			pusher.push(fmt.Sprint(2+i), "b")
			q.Want(received(), "b1 <nil>")
		}

		q.Must(enginetest.ErrorOf(q.Configure(ctx, limited, queentype.OptionsPatch{Merge: true, MaxLeased: new(0)})))
		r.Partitions, r.Batch = 256, 256
		delivered := 1
		for more := true; more; {
			got, err := q.Pop(ctx, r)
			q.Must(err)
			delivered, more = delivered+len(got), len(got) > 0
		}
		q.Want(delivered, backlog)
	}})
}
