//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const (
	workersTopic      = "workers"
	workersPartitions = 3
	workersPerGroup   = 3
	deliverCallText   = "deliver_fast" // also in the comments of the statements acks_fast and claims_fast
)

// workers checks pops that carry the previous acks, and so the commits that consumers share.
type workers struct {
	*scenario

	mu       sync.Mutex
	pushed   []position
	received map[delivery]bool
	acked    map[delivery]time.Time // when the success arrived
	ackedBy  map[string]int         // by group
	faults   []string
}

// delivery is a message in a group.
type delivery struct {
	group string
	position
}

func startWorkers(s *scenario) workload {
	w := &workers{scenario: s, received: map[delivery]bool{}, acked: map[delivery]time.Time{}, ackedBy: map[string]int{}}
	s.createTopic(workersTopic, workersPartitions, fields{"queen.dedup.window.seconds": "86400"}, nil)
	s.write(30*time.Millisecond, func(r *rand.Rand) error {
		at, err := s.push(workersTopic, fmt.Sprint(r.IntN(workersPartitions)), fmt.Sprint("job-", len(w.pushed)))
		w.mu.Lock()
		defer w.mu.Unlock()
		w.pushed = append(w.pushed, at)
		return err
	})
	for group, query := range httpGroups {
		for i := range workersPerGroup {
			var batch []received
			s.consume(20*time.Millisecond, func(r *rand.Rand) error {
				n := s.site.Nodes[i%len(s.site.Nodes)]
				if r.IntN(8) == 0 {
					n = s.anyNode(r)
				}
				batch = w.ackAndPop(n, group, fmt.Sprintf("%s&batch=%d", query, 1+r.IntN(4)), batch)
				return nil
			})
		}
	}
	late := Fault{"deliver a shared ack and claim late", func(ctx context.Context, r *rand.Rand) error {
		hold := func(p *Proxy, _ string) *Held { return p.HoldNext(deliverCallText) }
		return s.site.trapCalls(ctx, r, s.longest, hold, func(ctx context.Context, h *Held) {
			if h.Caught(ctx) == nil {
				wait(ctx, r, 50*time.Millisecond)
				_ = h.Release(ctx)
			}
		})
	}}
	return workload{check: w.check, faults: []Fault{s.loseResult(deliverCallText, false), late}, progress: func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return min(w.ackedBy["ordered"], w.ackedBy["unordered"])
	}}
}

// ackAndPop completes a batch and returns the next. After a failure, the lease expires.
func (w *workers) ackAndPop(n *Node, group, query string, batch []received) []received {
	acks := []fields{}
	for _, m := range batch {
		acks = append(acks, fields{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "status": "completed"})
	}
	var got struct {
		Messages        []received
		Acknowledgments []struct{ Success bool }
	}
	began := time.Now()
	path := fmt.Sprintf("pop/queue/%s?consumerGroup=%s&wait=true&timeout=300%s", workersTopic, group, query+w.leaseParameter(time.Second))
	if callJSON(w.ctx, http.MethodPost, n, path, fields{"acknowledgments": acks}, &got) != nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, result := range got.Acknowledgments {
		if d := (delivery{group, batch[i].position}); result.Success {
			if _, twice := w.acked[d]; twice {
				w.faults = append(w.faults, fmt.Sprintf("%+v was completed twice", d))
			}
			w.acked[d] = time.Now()
			w.ackedBy[group]++
		}
	}
	for _, m := range got.Messages {
		d := delivery{group, m.position}
		if at, done := w.acked[d]; done && at.Before(began) {
			w.faults = append(w.faults, fmt.Sprintf("%+v was delivered after it was completed", d))
		}
		if group == "ordered" && m.Offset > 0 && !w.received[delivery{group, position{m.Partition, m.Offset - 1}}] {
			w.faults = append(w.faults, fmt.Sprintf("%+v overtook the message before it", d))
		}
		w.received[d] = true
	}
	return got.Messages
}

func (w *workers) check() (summary string, _ error) {
	err := w.eventually(func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		var skipped []string
		for _, at := range w.pushed {
			for group := range httpGroups {
				if d := (delivery{group, at}); !w.received[d] {
					skipped = append(skipped, fmt.Sprintf("%+v was skipped", d))
				}
			}
		}
		return violations(skipped)
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	return fmt.Sprintf("%d messages, completed %v", len(w.pushed), w.ackedBy), errors.Join(err, violations(w.faults))
}
