//go:build long

package sharecheck

import (
	"strings"
	"testing"
	"time"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	unknown := func(count int, at int64, action Action) Delivery {
		return Delivery{Count: count, Requested: time.Unix(at, 0), Received: time.Unix(at+1, 0), Action: action}
	}
	confirmed := func(count int, at int64, action Action) Delivery {
		d := unknown(count, at, action)
		d.HeldUntil, d.Confirmed = time.Unix(at+5, 0), time.Unix(at+6, 0)
		return d
	}
	check := func(want string, deadLetters int, deliveries ...Delivery) {
		t.Helper()
		if got := strings.Join(Check(deliveries, deadLetters), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	check("", 0, confirmed(1, 0, Release), unknown(2, 10, Accept), confirmed(4, 20, Accept))
	check("", 1, unknown(1, 0, Accept), confirmed(2, 10, Reject))
	check("neither accepted nor dead-lettered", 0, unknown(1, 0, Abandon))
	check("", 0, confirmed(3, 0, Release), confirmed(2, 10, Accept))
	check("two live locks: deliveries 2 and 2", 0, confirmed(2, 0, Release), confirmed(2, 1, Accept))
	check("2 dead letters", 2)
	check("accepted and dead-lettered", 1, confirmed(1, 0, Accept))
	check("rejected without a dead letter", 0, unknown(1, 0, Accept), confirmed(2, 10, Reject))
	check("delivery 1 was granted twice", 0, unknown(1, 0, Accept), unknown(1, 0, Accept))
	check("two live locks: deliveries 1 and 2", 0, confirmed(1, 0, Release), unknown(2, 1, Accept))
	check("acquired after it was finished", 0, confirmed(1, 0, Accept), unknown(2, 5, Accept))
	check("acquired after it was finished", 0, confirmed(2, 0, Accept), unknown(1, 10, Accept))
}
