//go:build long

package chaos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// startLog writes and reads through both protocols. Nothing acknowledged may be lost or stored
// twice, no offset may be missing, and all responses must agree.
func startLog(s *scenario) workload {
	h, w := s.history, &Workload{
		Cluster: s.site.Cluster(), Queues: []string{"chaos-a", "chaos-b"}, Topic: "chaos", Partitions: 4,
		Pushers: 6, Racers: 2, Producers: 3, Pause: s.slowed(200 * time.Millisecond), Seed: s.seed, lighten: s.lighten,
	}
	s.createTopic(w.Topic, int(w.Partitions), nil, nil)
	// Create the queues' partitions in order, so that a partition's name is its number.
	first := w.pusher(h, "first", 1<<32)
	for _, q := range w.Queues {
		for i := range w.Partitions {
			first.next++
			s.must(first.settle(s.ctx, "", []item{{q, i, fmt.Sprintf("first/%d", first.next)}}))
		}
	}
	s.writers.Go(func() { s.report("log", w.Run(s.ctx, s.input, h)) })
	return workload{
		progress: func() int { return advances(h, w.Pushers+w.Producers) }, resumeWithin: s.resume,
		check: func() (string, error) {
			return fmt.Sprintf("writes %v, %d reads of the end offset", h.Counts(), len(h.Ends)), s.checkLog(w, h)
		},
	}
}

// advances splits the history into consecutive periods in which every pusher and producer stored a
// message, and counts them.
func advances(h *History, clients int) (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	served := map[string]bool{}
	for i := range h.Writes {
		if w := &h.Writes[i]; w.Outcome == Stored && (w.Client[0] == 'h' || w.Client[0] == 'k') {
			served[w.Client] = true
			if len(served) == clients {
				clear(served)
				n++
			}
		}
	}
	return n
}

func (s *scenario) checkLog(w *Workload, h *History) (all error) {
	var logs map[string][]Entry
	for _, addr := range w.Cluster.Kafka {
		read, err := w.ReadLogs(s.ctx, addr)
		if err != nil {
			return err
		}
		if logs != nil && !maps.EqualFunc(logs, read, slices.Equal[[]Entry]) {
			all = errors.New("the brokers show different logs")
		}
		logs = read
	}
	if counts := h.Counts(); counts[Stored] < 200 || counts[Duplicate] == 0 || counts[Unknown] == 0 {
		all = errors.Join(all, fmt.Errorf("the run shows little: %v", counts))
	}
	return errors.Join(all, violations(Check(h, logs)))
}
