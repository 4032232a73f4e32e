//go:build long

package chaos

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/chaos/sharecheck"
)

const (
	keysTopic           = "keys"
	keysHTTP, keysShare = "keys-http", "keys-share"
	keysCount           = 6
)

// keyOrder is a topic that an HTTP group and a share group read in order by key. Their workers complete, fail and
// abandon jobs, and an operator retries the held ones. So every job must be completed, each key's in sequence.
type keyOrder struct {
	*scenario

	mu     sync.Mutex
	pushed int
	byKey  map[string][]int64 // guarded by mu: the offsets, in the order of their pushes
	seen   map[job]*keyedJob  // guarded by mu
	done   map[string]int     // guarded by mu: completions by group
	held   int                // guarded by mu
}

// keyedJob is what workers saw of a job.
type keyedJob struct {
	firstReceived time.Time
	lastRequested time.Time // when the request for its latest delivery began
	completing    time.Time // just before its first completion was sent
}

func startKeyOrder(s *scenario) workload {
	w := &keyOrder{scenario: s, byKey: map[string][]int64{}, seen: map[job]*keyedJob{}, done: map[string]int{}}
	s.createTopic(keysTopic, 1, nil, fields{"order": "key", "onLastFailure": "hold", "retryLimit": 1, "retryDelay": 100, "maxDeliveries": 3, "dedupWindowSeconds": 86400})
	s.configureShareGroup(keysShare, 3, 2*shareLock) // it cannot grow under the light load
	s.must(s.call(http.MethodPost, "consumer-groups/"+keysShare+"/configs", fields{"configs": fields{"queen.order": "key"}}, nil))
	s.write(1500*time.Millisecond, w.pushNext)
	for i, n := range s.site.Nodes {
		member := s.newShareConsumer(keysShare, fmt.Sprint("member-", i), keysTopic, 1, kgo.SeedBrokers(n.Kafka.Addr()))
		s.consume(300*time.Millisecond, func(r *rand.Rand) error { w.fetch(r, member); return nil })
		s.consume(300*time.Millisecond, w.work)
	}
	s.consume(2*time.Second, w.retryHeld)
	return workload{progress: w.slowest, check: w.check}
}

// pushNext pushes one job at a time, so that a retry cannot change their order.
func (w *keyOrder) pushNext(r *rand.Rand) error {
	key := fmt.Sprint(r.IntN(keysCount))
	for range 1 + r.IntN(3) {
		w.pushed++ // only this goroutine changes it
		var results [1]position
		item := fields{"queue": keysTopic, "key": key, "transactionId": fmt.Sprint(w.pushed), "payload": 1}
		if err := w.call(http.MethodPost, "push", fields{"items": []fields{item}}, &results); err != nil {
			return err
		}
		w.mu.Lock()
		w.byKey[key] = append(w.byKey[key], results[0].Offset)
		w.mu.Unlock()
	}
	return nil
}

// receive records a batch, and chooses what to do with each job.
func (w *keyOrder) receive(r *rand.Rand, requested time.Time, jobs []job) (actions []sharecheck.Action) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for _, j := range jobs {
		seen := cmp.Or(w.seen[j], &keyedJob{firstReceived: now})
		w.seen[j] = seen
		if requested.After(seen.lastRequested) {
			seen.lastRequested = requested
		}
		switch n := r.IntN(20); {
		case w.light() || n > 6:
			actions, seen.completing = append(actions, sharecheck.Accept), cmp.Or(seen.completing, now)
			w.done[j.Group]++
		case n == 0:
			actions = append(actions, sharecheck.Abandon)
		default:
			actions = append(actions, sharecheck.Release)
		}
	}
	return actions
}

func (w *keyOrder) work(r *rand.Rand) error {
	requested := time.Now()
	got, err := w.pop(keysTopic, keysHTTP, "&batch=4")
	var jobs []job
	for _, m := range got {
		jobs = append(jobs, job{keysHTTP, 0, m.Offset})
	}
	byAction := map[sharecheck.Action][]received{}
	for i, action := range w.receive(r, requested, jobs) {
		byAction[action] = append(byAction[action], got[i])
	}
	return cmp.Or(err, w.ack("completed", byAction[sharecheck.Accept]), w.ack("failed", byAction[sharecheck.Release]))
}

func (w *keyOrder) fetch(r *rand.Rand, c *shareConsumer) {
	requested := time.Now()
	c.fetch(w.ctx, 4, int8(r.IntN(2)))
	var jobs []job
	for _, h := range c.held {
		jobs = append(jobs, h.job)
	}
	for i, action := range w.receive(r, requested, jobs) {
		c.held[i].Action = action
	}
}

// retryHeld ignores errors, such as that a group does not exist yet. A job that stays held fails the check.
func (w *keyOrder) retryHeld(r *rand.Rand) error {
	for _, group := range []string{keysHTTP, keysShare} {
		var page struct{ Jobs []received }
		_ = w.call(http.MethodGet, "jobs/"+keysTopic+"?state=held&consumerGroup="+group, nil, &page)
		singly := page.Jobs
		if r.IntN(2) == 0 {
			_ = w.call(http.MethodPost, "consumer-groups/"+group+"/queues/"+keysTopic+"/retry-held", nil, nil)
			singly = nil
		}
		for _, j := range singly {
			_ = w.call(http.MethodPost, fmt.Sprintf("jobs/%s/%s/retry?consumerGroup=%s", keysTopic, j.TransactionID, group), nil, nil)
		}
		w.mu.Lock()
		w.held += len(page.Jobs)
		w.mu.Unlock()
	}
	return nil
}

func (w *keyOrder) slowest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(w.done[keysHTTP], w.done[keysShare])
}

func (w *keyOrder) check() (summary string, _ error) {
	var found []string
	err := w.eventually(func() error {
		if err := w.checkDrained(keysTopic); err != nil {
			return err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		found, summary = nil, fmt.Sprintf("%d jobs, %d holds", len(w.seen), w.held)
		for key, offsets := range w.byKey {
			for _, group := range []string{keysHTTP, keysShare} {
				before := &keyedJob{}
				for _, offset := range offsets {
					j := w.seen[job{group, 0, offset}]
					if j == nil || j.completing.IsZero() {
						return fmt.Errorf("%s has not completed offset %d of key %s", group, offset, key)
					}
					if !j.firstReceived.After(before.completing) || j.firstReceived.Before(before.lastRequested) {
						found = append(found, fmt.Sprintf("%s got offset %d of key %s too early: %+v, after %+v", group, offset, key, *j, *before))
					}
					before = j
				}
			}
		}
		return nil
	})
	return summary, cmp.Or(violations(found), err)
}

// checkDrained fails if a group of the queue has unfinished jobs.
func (s *scenario) checkDrained(queue string) error {
	var depth struct{ Pending int }
	if err := s.call(http.MethodGet, "resources/queues/"+queue+"/depth", nil, &depth); err != nil || depth.Pending == 0 {
		return err
	}
	return fmt.Errorf("%d jobs are unfinished", depth.Pending)
}
