//go:build long

package consume_test

import (
	"context"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// nearlyLate is a context whose deadline has come, but which has not been canceled yet.
type nearlyLate struct{ context.Context }

func (nearlyLate) Deadline() (time.Time, bool) { return time.Now(), true }

func TestReplayPageEndsBeforeItsDeadline(t *testing.T) {
	t.Parallel()
	b := broker{enginetest.OpenStoredLog(t, storetest.Isolated(t))}
	b.Must(enginetest.ErrorOf(b.Configure(t.Context(), "q", queentype.OptionsPatch{Order: new(queentype.OrderNone)})))
	enginetest.PushTo(t, b.Broker, "q", "p", 3)
	b.reject("q", "")
	q := queentype.DeadQuery{Queue: "q"}
	first, err := b.ReplayDeadLetterPage(nearlyLate{t.Context()}, q, "")
	b.Must(err)
	b.Want([]any{len(first.Results), first.Results[0].Err, first.Remaining}, "[1 <nil> 2]")
	rest, err := b.ReplayDeadLetterPage(t.Context(), q, first.Next)
	b.Want([]any{len(rest.Results), rest.Remaining, rest.Next, err}, "[2 0  <nil>]")
}
