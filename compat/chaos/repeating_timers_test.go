//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen/api"
)

// The topic has no deduplication, which could hide a repeat. A timer's key is also its record key.
const (
	repeatingQueue  = "repeating-timers"
	repeatingTimers = 4
	repeatingEvery  = time.Second
)

func repeatingTimer(n, payload int) []fields {
	return []fields{{"op": "schedule", "queue": repeatingQueue, "timerKey": n, "key": n, "data": payload, "every": repeatingEvery.String()}}
}

// startRepeatingTimers declares timers again and again, at any broker and sometimes with another payload.
// Each occurrence is stored once, and none is left out unless the one before it was late.
func startRepeatingTimers(s *scenario) workload {
	s.createTopic(repeatingQueue, 2, nil, nil)
	var first [repeatingTimers]struct{ Results [1]api.TimerResult }
	for n := range first {
		s.must(s.call(http.MethodPost, "timers", repeatingTimer(n, 0), &first[n]))
	}
	s.write(500*time.Millisecond, func(r *rand.Rand) error {
		route, body := "timers", fields{"operations": repeatingTimer(r.IntN(repeatingTimers), r.IntN(2))}
		if r.IntN(2) == 0 {
			route, body = "transaction", fields{"timers": body["operations"]}
		}
		_ = callJSON(s.ctx, http.MethodPost, s.anyNode(r), route, body, nil) // any outcome must keep the times
		return nil
	})
	return workload{progress: s.written(repeatingQueue), check: func() (string, error) {
		var pending api.TimerPage
		ended := time.Now()
		if err := s.eventually(func() error {
			err := s.call(http.MethodGet, "timers/"+repeatingQueue, nil, &pending)
			if len(pending.Rows) < repeatingTimers || slices.ContainsFunc(pending.Rows, func(t api.PendingTimer) bool { return t.DeliverAt.Before(ended) }) {
				return errors.Join(err, fmt.Errorf("not all timers have kept repeating: %+v", pending.Rows))
			}
			return err
		}); err != nil {
			return "", err
		}
		records, err := s.readTopics(repeatingQueue)
		var found []string
		for n, timer := range pending.Rows {
			found = append(found, checkOccurrences(records, timer.TimerKey, first[n].Results[0].DeliverAt.Time, timer.DeliverAt.Time)...)
		}
		return fmt.Sprintf("%d occurrences", len(records)), errors.Join(err, violations(found))
	}}
}

// checkOccurrences follows a timer's records from its first time, and requires that they lead to a time at which it was pending.
func checkOccurrences(records []*kgo.Record, key string, first, pending time.Time) (found []string) {
	earliest, latest := first, first
	for _, r := range records {
		if string(r.Key) != key {
			continue
		}
		var due time.Time
		for _, h := range r.Headers {
			if h.Key == "queen-due-at" {
				due, _ = time.Parse(time.RFC3339, string(h.Value)) // a zero time is reported below
			}
		}
		if due.Before(earliest) || due.After(latest) || due.Sub(first)%repeatingEvery != 0 {
			found = append(found, fmt.Sprintf("timer %s has an occurrence for %v, want whole seconds from %v, up to %v", key, due, earliest, latest))
		}
		earliest, latest = due.Add(repeatingEvery), r.Timestamp.Add(repeatingEvery)
	}
	if pending.After(latest) {
		found = append(found, fmt.Sprintf("timer %s has moved to %v without a record for the time up to %v", key, pending, latest))
	}
	return found
}
