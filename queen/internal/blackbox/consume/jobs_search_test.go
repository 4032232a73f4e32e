//go:build long

package consume_test

import (
	"bytes"
	"sync/atomic"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestOldIDIsFoundWithoutReadingTheBacklogOfItsKey(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){"backlog": func(q topic) {
		const backlog = 20_000
		q.holdAtOnce()
		q.pushKeyed("abw", "klk")
		first := q.popByKey(2, "a1 b1")
		q.Must(q.settle(first, "a", queentype.AckFailed))
		q.pushBacklog("k", backlog)
		q.pushKeyed("zc", "km")
		q.popByKey(1, "c1") // passes the backlog
		q.forgetIDs()

		// Only the statements about this queue count, and not the broker's background work.
		var calls atomic.Int64
		partition := enginetest.Query[[]byte](q.T, q.DB, `SELECT int8send($1)`, first.Messages[0].PartitionID)
		q.Broker = enginetest.Open(q.T, storetest.Intercept(q.T, q.DB, func(request []byte) bool {
			if bytes.Contains(request, partition) || bytes.Contains(request, []byte(q.name)) {
				calls.Add(1)
			}
			return true
		}))
		for _, step := range []struct {
			do       func(id string) string
			id, want string
		}{
			{q.states, "a", "a:held:1/1:why"},
			{q.states, "w", "w:waiting"},
			{q.states, "z", "z:waiting"},
			{q.cancel, "z", "waiting>finished"},
			{q.retry, "a", "held>retrying"},
			{q.cancel, "a", "retrying>finished"},
		} {
			calls.Store(0)
			q.Want(step.do(step.id), step.want)
			q.T.Logf("%s: %d calls", step.want, calls.Load())
			if calls.Load() > 60 {
				q.T.Error("want at most 60")
			}
		}
	}})
}
