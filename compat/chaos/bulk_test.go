//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"
)

// bulkRound has a queue of its own, which a late request of an earlier round cannot reach.
type bulkRound struct {
	*scenario
	queue, group string
	steps        *atomic.Int64
	found        *[]string
}

// startBulk counts a group's failing jobs, lets another one fail, and cancels what it has counted. It then retries the
// other job, and purges its dead letter. Each action must cover exactly what was counted, however often its request is repeated.
func startBulk(s *scenario) workload {
	var rounds, steps atomic.Int64
	var found []string
	s.write(time.Second, func(r *rand.Rand) error {
		b := bulkRound{s, fmt.Sprint("bulk-", rounds.Add(1)), []string{"ordered", "unordered"}[r.IntN(2)], &steps, &found}
		if err := b.run(r); err != nil {
			return err
		}
		_, _, _, err := s.ask(http.MethodDelete, "resources/queues/"+b.queue, nil)
		return err
	})
	return workload{
		progress: func() int { return int(steps.Load()) },
		check:    func() (string, error) { return fmt.Sprint(rounds.Load(), " rounds"), violations(found) },
	}
}

type bulkResponse struct {
	Changed, Matched int
	Next             string
}

func (b bulkRound) run(r *rand.Rand) error {
	options := fields{"retryLimit": 3, "retryDelay": 3_600_000, "maxDeliveries": 0}
	err := b.call(http.MethodPost, "configure", fields{"queue": b.queue, "mode": "merge", "options": options}, nil)
	var counted, canceled, retried, purge bulkResponse
	jobs := "consumer-groups/" + b.group + "/queues/" + b.queue
	for _, step := range []func() error{
		func() error { return b.fail("first") },
		func() error { return b.fail("second") },
		func() error {
			return b.call(http.MethodPost, jobs+"/cancel-jobs", fields{"state": "retrying", "dryRun": true}, &counted)
		},
		func() error { return b.fail("later") },
		func() error {
			return b.call(http.MethodPost, jobs+"/cancel-jobs", fields{"state": "retrying", "cursor": counted.Next}, &canceled)
		},
		func() error {
			return b.call(http.MethodPost, jobs+"/retry-jobs", fields{"state": "retrying", "dryRun": true}, &retried)
		},
		func() error {
			return b.call(http.MethodPost, jobs+"/retry-jobs", fields{"state": "retrying", "cursor": retried.Next}, &retried)
		},
		func() error {
			if counted.Matched != 2 || canceled.Changed != 2 || retried.Changed != 1 {
				*b.found = append(*b.found, fmt.Sprintf("%s: %d counted, %d canceled, %d retried; want 2, 2 and 1", b.queue, counted.Matched, canceled.Changed, retried.Changed))
				return errors.New("a bulk action has covered other jobs than it counted")
			}
			return b.untilDeadLetters(r, b.queue, 1, func() error { return b.settle("dlq", "later") })
		},
		func() error { return b.call(http.MethodDelete, "dlq?dryRun=true&queue="+b.queue, nil, &purge) },
		func() error {
			return b.untilDeadLetters(r, b.queue, 0, func() error {
				return b.call(http.MethodDelete, "dlq?queue="+b.queue+"&cursor="+url.QueryEscape(purge.Next), nil, nil)
			})
		},
	} {
		if err != nil {
			break
		}
		err = step()
		b.steps.Add(1)
	}
	return err
}

// settle pops what is due, which can only be the job with an id, and gives it a status.
func (b bulkRound) settle(status, id string) error {
	messages, err := b.pop(b.queue, b.group, httpGroups[b.group])
	if slices.ContainsFunc(messages, func(m received) bool { return m.TransactionID != id }) {
		*b.found = append(*b.found, fmt.Sprintf("%s: got %v while only %s was due", b.queue, messages, id))
	}
	return errors.Join(err, b.ack(status, messages), b.ctx.Err())
}

// fail leaves a new job in a partition of its own, where it waits for its retry.
func (b bulkRound) fail(id string) error {
	_, err := b.push(b.queue, id, id)
	for job := (struct{ Failures int }{}); err == nil && job.Failures == 0; {
		err = b.settle("failed", id)
		if err == nil {
			err = b.call(http.MethodGet, fmt.Sprintf("jobs/%s/%s?consumerGroup=%s", b.queue, id, b.group), nil, &job)
		}
	}
	return err
}
