package httpapi

import (
	"strings"
	"testing"
)

func TestTimerWithAStoredIDGetsAWarning(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST push {"items":[{"queue":"q","payload":1,"transactionId":"a"}]}`, 201)
	const timers = `[{"op":"schedule","queue":"q","timerKey":"k","txn":"a","data":1,"delayMs":60000}]`
	for _, request := range []string{`POST timers {"operations":` + timers + `}`, `POST transaction {"timers":` + timers + `}`} {
		if got := s.send("", request, 200); !strings.Contains(got, `"warning":"duplicate"`) {
			t.Errorf("%s: %s, want a warning", request, got)
		}
	}
}
