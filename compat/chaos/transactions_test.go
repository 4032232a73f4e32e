//go:build long

package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"
)

// stepper is a worker that transforms messages in steps. A step pushes an input and pops it. One
// HTTP transaction then completes the input, pushes the output and increments a counter. A request
// without a response is retried on any broker.
type stepper struct {
	*scenario
	name  string
	steps int // number of completed steps
}

// step performs one step, retrying until it has taken effect.
func (s *stepper) step() error {
	in := fmt.Sprintf("%s-%d", s.name, s.steps)
	status, text, _, err := s.ask("POST", "push", map[string]any{"items": []map[string]any{
		{"queue": "tx-in", "partition": s.name, "transactionId": in, "payload": s.steps},
	}})
	if err != nil || status != http.StatusCreated {
		return fmt.Errorf("push: %d %s %w", status, text, err)
	}
	doubt := false // an attempt may have taken effect
	for {
		lease, partition, popped, err := s.next(in)
		if err != nil {
			return err
		}
		if !popped {
			if !doubt {
				continue // a pop's response was lost, so wait for its lease to expire
			}
			// Either an earlier attempt completed the input, or a pop whose response was lost
			// leased it. Send the transaction with an invalid lease: a duplicate output shows that
			// the step is done.
			lease = "00000000-0000-0000-0000-000000000000"
		}
		operations := []map[string]any{{"type": "push", "items": []map[string]any{
			{"queue": "tx-out", "partition": s.name, "transactionId": "out-" + in, "payload": s.steps},
			{"queue": "tx-copy", "partition": s.name, "transactionId": "out-" + in, "payload": s.steps},
		}}}
		if popped {
			operations = append(operations, map[string]any{
				"type": "ack", "transactionId": in, "partitionId": partition, "leaseId": lease, "status": "completed", "consumerGroup": "g",
			})
		} else {
			operations = append(operations, map[string]any{
				"type": "ack", "transactionId": in, "partitionId": "1", "leaseId": lease, "status": "completed", "consumerGroup": "nobody",
			})
		}
		status, text, again, err := s.ask("POST", "transaction", map[string]any{
			"operations": operations, "kv": []map[string]any{{"op": "incr", "ns": "tx", "key": s.name, "forever": true}},
		})
		if err != nil || status != http.StatusOK {
			return fmt.Errorf("transaction: %d %s %w", status, text, err)
		}
		doubt = doubt || again
		var got struct {
			Success bool
			Reason  string
		}
		if err := json.Unmarshal(text, &got); err != nil {
			return err
		}
		switch {
		case got.Success:
			return nil
		case got.Reason == "duplicate" && doubt:
			return nil // an attempt whose response was lost succeeded
		case got.Reason == "ack_rejected":
			doubt = true // the lease expired, so pop again
		default:
			return fmt.Errorf("step %s: %s", in, text)
		}
	}
}

// next pops the worker's next message, which must have the id want.
func (s *stepper) next(want string) (lease, partition string, popped bool, err error) {
	status, text, _, err := s.ask("GET", "pop/queue/tx-in/partition/"+url.PathEscape(s.name)+"?batch=1&consumerGroup=g&wait=true&timeout=1500"+s.leaseParameter(time.Second), nil)
	if err != nil || status == http.StatusNoContent {
		return "", "", false, err
	}
	var got struct {
		LeaseID, PartitionID string
		Messages             []struct{ TransactionID string }
	}
	if err := json.Unmarshal(text, &got); err != nil || status != http.StatusOK || len(got.Messages) != 1 {
		return "", "", false, fmt.Errorf("pop: %d %s %w", status, text, err)
	}
	if id := got.Messages[0].TransactionID; id != want {
		return "", "", false, fmt.Errorf("popped %q, want %q: a message was completed without its step, or not with it", id, want)
	}
	return got.LeaseID, got.PartitionID, true, nil
}

// startSteppers checks that each step takes effect exactly once and atomically: its input is
// completed, its output is in two queues, and the counter is incremented.
func startSteppers(s *scenario) workload {
	var total atomic.Int64
	var workers []*stepper
	for i := range 4 {
		w := &stepper{scenario: s, name: fmt.Sprint("w", i)}
		workers = append(workers, w)
		s.write(200*time.Millisecond, func(*rand.Rand) error {
			if err := w.step(); err != nil {
				return fmt.Errorf("%s, step %d: %w", w.name, w.steps, err)
			}
			w.steps++
			total.Add(1)
			return nil
		})
	}
	return workload{progress: func() int { return int(total.Load()) / len(workers) }, check: func() (_ string, err error) {
		for _, w := range workers {
			err = errors.Join(err, w.check())
		}
		return fmt.Sprint(total.Load(), " steps"), err
	}}
}

// check compares the worker's completed steps with the queues and the counter.
func (s *stepper) check() error {
	var want []string
	for n := range s.steps {
		want = append(want, fmt.Sprintf("out-%s-%d", s.name, n))
	}
	for _, queue := range []string{"tx-out", "tx-copy"} {
		var ids []string
		for len(ids) <= len(want) { // one fetch past the expected end finds extra outputs
			_, text, _, err := s.ask("POST", "fetch", map[string]any{"entries": []map[string]any{{"queue": queue, "partition": s.name, "offset": len(ids)}}})
			if err != nil {
				return err
			}
			var got struct {
				Entries []struct {
					Error   any
					Records []struct{ TransactionID string }
				}
			}
			if err := json.Unmarshal(text, &got); err != nil || len(got.Entries) != 1 || s.steps > 0 && got.Entries[0].Error != nil {
				return fmt.Errorf("fetch: %s %w", text, err)
			}
			if len(got.Entries[0].Records) == 0 {
				break
			}
			for _, r := range got.Entries[0].Records {
				ids = append(ids, r.TransactionID)
			}
		}
		if !slices.Equal(ids, want) {
			return fmt.Errorf("%s holds %q, want %q", queue, ids, want)
		}
	}
	_, text, _, err := s.ask("GET", "kv/tx/"+s.name, nil)
	var counted struct{ Value int }
	if err != nil || s.steps > 0 && json.Unmarshal(text, &counted) != nil || counted.Value != s.steps {
		return fmt.Errorf("counted %s (%w), want %d", text, err, s.steps)
	}
	if _, _, popped, err := s.next(""); popped || err != nil {
		return fmt.Errorf("an input is left: %w", err)
	}
	return nil
}
