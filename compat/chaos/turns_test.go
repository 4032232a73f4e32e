//go:build long

package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const (
	turnsQueue  = "turns"
	turnsOrders = 4
	failingJob  = "failing"
)

// turns has a partition whose first job always fails and is due again at once, beside orders that get messages
// all the time. Each pop takes one job. The orders must still be served, in both kinds of group.
type turns struct {
	*scenario

	mu       sync.Mutex
	pushed   int                          // guarded by mu: messages of the orders
	received map[string]map[position]bool // guarded by mu: by group
}

func startTurns(s *scenario) workload {
	w := &turns{scenario: s, received: map[string]map[position]bool{"ordered": {}, "unordered": {}}}
	s.must(s.call(http.MethodPost, "configure", fields{"queue": turnsQueue, "options": fields{"dedupWindowSeconds": 86400, "maxDeliveries": 0}}, nil))
	_, err := s.push(turnsQueue, failingJob, failingJob) // the partition with the lowest id
	s.must(err)
	s.write(1500*time.Millisecond, w.pushNext)
	for group := range httpGroups {
		s.consume(200*time.Millisecond, func(*rand.Rand) error { return w.work(group) })
	}
	return workload{progress: w.slowest, check: w.check}
}

func (w *turns) pushNext(*rand.Rand) error {
	_, err := w.push(turnsQueue, fmt.Sprint("order-", w.pushed%turnsOrders), fmt.Sprint(w.pushed)) // only this goroutine changes pushed
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pushed++
	return err
}

func (w *turns) work(group string) error {
	got, err := w.pop(turnsQueue, "turns-"+group, httpGroups[group]+"&batch=1")
	if err != nil || len(got) == 0 {
		return err
	}
	if got[0].Partition == failingJob {
		return w.ack("retry", got)
	}
	w.mu.Lock()
	w.received[group][got[0].position] = true
	w.mu.Unlock()
	return w.ack("completed", got)
}

// slowest returns the number of the orders' messages that the slower group has received.
func (w *turns) slowest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(len(w.received["ordered"]), len(w.received["unordered"]))
}

func (w *turns) check() (summary string, _ error) {
	return fmt.Sprintf("%d messages beside a failing job", w.pushed), w.eventually(func() error {
		if got := w.slowest(); got != w.pushed {
			return fmt.Errorf("a group has received %d of %d messages", got, w.pushed)
		}
		return nil
	})
}
