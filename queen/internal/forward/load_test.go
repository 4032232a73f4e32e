package forward

import (
	"testing"
	"time"
)

func TestABrokerStaysBusyUntilItsLoadHasBeenLowForAWhile(t *testing.T) {
	var l load
	now, used := time.Now(), time.Hour
	for i, step := range []struct {
		seconds, percent time.Duration
		busy             bool
	}{{0, 0, false}, {2, 70, false}, {2, 80, true}, {20, 30, true}, {20, 30, true}, {28, 20, true}, {2, 20, false}, {2, 50, false}} {
		now, used = now.Add(step.seconds*time.Second), used+step.seconds*time.Second*step.percent/100
		busy := l.observe(now, used)
		if busy != step.busy {
			t.Errorf("step %d: busy is %t", i, busy)
		}
	}
}
