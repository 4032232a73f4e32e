//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/queen/queentype"
)

func TestLagAgesWhileJobsWait(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"behind a postponed job": func(q topic) {
			q.pushKeyed("a", "k")
			q.backdate(3)
			q.Must(q.delay(q.popByKey(9, "a1"), 'a', queentype.AckPostpone, time.Hour))
			q.Want(q.ageHours(), 0) // it waits on purpose
			q.pushBacklog("k", 499)
			q.backdate(2)
			q.popByKey(9, "")
			q.Want(q.ageHours(), 2)
		},
		"held beside a postponed job": func(q topic) {
			q.holdAtOnce()
			q.push("0", "ab")
			q.backdate(3)
			batch := q.pop(9, "a1 b1")
			q.Must(q.delay(batch, 'a', queentype.AckPostpone, time.Hour), q.settle(batch, "b", queentype.AckFailed))
			q.Want(q.ageHours(), 3)
		},
	})
}
