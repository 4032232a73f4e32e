package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"
)

func timerOf(queue, partition, id string, delayMs int) fields {
	return fields{"operations": []fields{{"op": "schedule", "queue": queue, "partition": partition, "timerKey": id, "data": id, "delayMs": delayMs}}}
}

// startTimers schedules each timer with a single request and without an id, so that deduplication
// cannot hide a repeat. A confirmed timer fires once, and any other at most once.
func startTimers(s *scenario) workload {
	const queue = "timers"
	s.createTopic(queue, 2, nil, nil)
	confirmed := map[string]bool{}
	s.write(200*time.Millisecond, func(r *rand.Rand) error {
		id := fmt.Sprint("timer-", len(confirmed))
		confirmed[id] = callJSON(s.ctx, http.MethodPost, s.anyNode(r), "timers", timerOf(queue, fmt.Sprint(r.IntN(2)), id, r.IntN(2000)), nil) == nil
		return nil
	})
	return workload{progress: s.written(queue), check: func() (string, error) {
		return fmt.Sprint(len(confirmed), " scheduled"), s.eventually(func() error {
			if _, err := s.queryInt(`SELECT 1 WHERE NOT EXISTS (TABLE queen.timers)`); err != nil {
				return fmt.Errorf("wait for all timers: %w", err)
			}
			records, err := s.readTopics(queue)
			if err != nil {
				return err
			}
			fired := map[string]int{}
			for _, r := range records {
				fired[entry(r).ID]++
			}
			var found []string
			for id, must := range confirmed {
				if fired[id] > 1 || must && fired[id] == 0 {
					found = append(found, fmt.Sprintf("%s fired %d times", id, fired[id]))
				}
			}
			return violations(found)
		})
	}}
}
