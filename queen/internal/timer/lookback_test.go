package timer

import (
	"testing"
	"time"
)

func TestLookback(t *testing.T) {
	t.Parallel()
	const ms, s = time.Millisecond, time.Second
	var back lookback
	start := time.Now()
	for _, poll := range []struct {
		why      string
		at, took time.Duration
		isolated bool
		rejoined int
		left     bool // another broker has taken due timers
		want     time.Duration
		discard  bool
	}{
		{why: "the first poll scans everything", took: 5 * ms},
		{why: "and so does every poll while that is cheap", at: pollInterval, took: time.Minute},
		{why: "a costly scan is not repeated", at: 1 * s, want: 30 * s},
		{why: "a poll that skips queues continues the last", at: 2 * s, isolated: true, want: 2 * s},
		{why: "unless a queue has returned", at: 3 * s, isolated: true, rejoined: 1, want: 30 * s},
		{why: "this poll leaves timers", at: 4 * s, isolated: true, rejoined: 1, left: true, want: 2 * s},
		{why: "so the next looks for them", at: 5 * s, isolated: true, rejoined: 1, want: 30 * s},
		{why: "a delayed poll may have missed timers", at: 6 * s, took: 2 * s, isolated: true, rejoined: 1, want: 2 * s, discard: true},
		{why: "and is repeated", at: 8 * s, isolated: true, rejoined: 1, want: 30 * s},
		{why: "full scans are at most 10 s apart", at: 10*s + pollInterval, isolated: true, rejoined: 1},
	} {
		since := back.begin(start.Add(poll.at), poll.isolated, poll.rejoined)
		usable := back.read(start.Add(poll.at + poll.took))
		if usable {
			back.end(!poll.left)
		}
		if since != poll.want || usable == poll.discard {
			t.Errorf("%s: looks back %v, usable %t", poll.why, since, usable)
		}
	}
}
