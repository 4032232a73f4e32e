//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"queenmq/queen/api"
)

const (
	controlledQueue = "controlled"
	controlledLimit = 3
	controlledLease = 3 * time.Second // the shortest
	// controlledBacklog bounds the unfinished jobs, so that a slow machine has few left at the end.
	controlledBacklog = 12
)

// jobControl runs workers under maxLeased, while an operator cancels and retries their jobs and pauses
// their group. A failed job waits an hour, so its group depends on the operator.
type jobControl struct {
	*scenario

	mu     sync.Mutex
	pushed []string                    // guarded by mu
	groups map[string]*controlledGroup // their contents are guarded by mu
}

func startJobControl(s *scenario) workload {
	w := &jobControl{scenario: s, groups: map[string]*controlledGroup{}}
	s.createTopic(controlledQueue, 3, fields{"queen.dedup.window.seconds": "86400"}, fields{"maxLeased": controlledLimit, "retryLimit": 100})
	for kind, query := range httpGroups {
		g := newControlledGroup("controlled-"+kind, query)
		w.groups[kind] = g
		_, err := w.popJobs(g) // creates the group
		s.must(err)
	}
	s.write(400*time.Millisecond, w.pushNext)
	for _, g := range w.groups {
		for range 3 {
			s.consume(400*time.Millisecond, func(r *rand.Rand) error { return w.work(g, r) })
		}
		s.consume(time.Second, func(r *rand.Rand) error { return w.attendToRetries(g, r) })
		s.write(2*time.Second, func(r *rand.Rand) error { return w.cancelRecent(g, r) })
		s.write(5*time.Second, func(r *rand.Rand) error { return w.pauseForAWhile(g, r) })
	}
	return workload{progress: w.slowest, check: w.check}
}

func (w *jobControl) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *jobControl) pushNext(r *rand.Rand) error {
	var backlog int
	w.locked(func() {
		for _, g := range w.groups {
			backlog = max(backlog, len(g.unfinished(w.pushed)))
		}
	})
	if backlog >= controlledBacklog {
		return nil
	}
	n := len(w.pushed) // only this goroutine changes it
	id := fmt.Sprint("job-", n)
	_, err := w.push(controlledQueue, fmt.Sprint(n%3), id)
	w.locked(func() { w.pushed = append(w.pushed, id) })
	return err
}

func (w *jobControl) popJobs(g *controlledGroup) ([]received, error) {
	var popped struct{ Messages []received }
	path := fmt.Sprintf("pop/queue/%s?consumerGroup=%s&batch=2&partitions=2&wait=true&timeout=300%s",
		controlledQueue, g.name, g.query+w.leaseParameter(controlledLease))
	err := w.call(http.MethodPost, path, nil, &popped)
	return popped.Messages, err
}

func (w *jobControl) work(g *controlledGroup, r *rand.Rand) error {
	began := time.Now()
	jobs, err := w.popJobs(g)
	if len(jobs) == 0 {
		return err
	}
	pop := interval{began, time.Now()}
	wait(w.ctx, r, 400*time.Millisecond)
	acks := make([]fields, len(jobs))
	w.locked(func() {
		for i, m := range jobs {
			acks[i] = fields{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "status": "completed"}
			if r.IntN(6) == 0 {
				acks[i]["status"], acks[i]["delayMs"] = "failed", time.Hour.Milliseconds()
			}
			g.runs = append(g.runs, jobRun{id: m.TransactionID, pop: pop, acked: time.Now()})
		}
	})
	var results []api.AckResult
	again, err := w.post("ack/batch", fields{"consumerGroup": g.name, "acknowledgments": acks}, &results)
	w.locked(func() {
		for i, result := range results {
			// A batch has status 200 although the outcome in one of its partitions is unknown.
			unknown := again || result.Code == "outcome_unknown"
			if acks[i]["status"] == "completed" && (result.Success || unknown) {
				g.settled[jobs[i].TransactionID] = true
			}
		}
	})
	return err
}

// post is call that also reports whether an earlier attempt may have taken effect.
func (w *jobControl) post(path string, body, response any) (again bool, _ error) {
	status, text, again, err := w.ask(http.MethodPost, path, body)
	if err != nil {
		return again, err
	}
	return again, decode(path, status, text, response)
}

func (g *controlledGroup) jobPath(id, action string) string {
	return fmt.Sprintf("jobs/%s/%s/%s?consumerGroup=%s", controlledQueue, id, action, g.name)
}

func (w *jobControl) list(g *controlledGroup, state string) ([]api.Job, error) {
	var page api.JobList
	err := w.call(http.MethodGet, fmt.Sprintf("jobs/%s?consumerGroup=%s&state=%s", controlledQueue, g.name, state), nil, &page)
	return page.Jobs, err
}

func (w *jobControl) attendToRetries(g *controlledGroup, r *rand.Rand) error {
	jobs, err := w.list(g, "retrying")
	for _, j := range jobs {
		switch {
		case j.NextRunAt == nil:
		case r.IntN(3) == 0:
			err = errors.Join(err, w.cancel(g, *j.TransactionID))
		default:
			err = errors.Join(err, w.call(http.MethodPost, g.jobPath(*j.TransactionID, "retry"), nil, nil))
		}
	}
	return err
}

// cancelRecent cancels a job that is likely to be waiting or running.
func (w *jobControl) cancelRecent(g *controlledGroup, r *rand.Rand) error {
	var ids []string
	w.locked(func() { ids = g.unfinished(w.pushed) })
	if len(ids) == 0 {
		return nil
	}
	return w.cancel(g, ids[r.IntN(len(ids))])
}

func (w *jobControl) cancel(g *controlledGroup, id string) error {
	c := &cancellation{id: id, interval: interval{from: time.Now()}}
	w.locked(func() { g.cancellations = append(g.cancellations, c) })
	var change api.JobChange
	again, err := w.post(g.jobPath(id, "cancel"), nil, &change)
	if err != nil {
		return err
	}
	w.locked(func() {
		c.to, c.was = time.Now(), change.PreviousState
		g.settled[id] = g.settled[id] || change.Changed || again
	})
	if change.Job.State != "finished" {
		return fmt.Errorf("%s is %s after group %s canceled it", id, change.Job.State, g.name)
	}
	return nil
}

func (w *jobControl) setPaused(g *controlledGroup, action string) (changed, again bool, err error) {
	var result api.GroupPause
	again, err = w.post(fmt.Sprintf("consumer-groups/%s/queues/%s/%s", g.name, controlledQueue, action), nil, &result)
	return result.Changed, again, err
}

// pauseForAWhile records a pause unless an abandoned attempt of an earlier resumption may have ended it.
// Such an attempt can arrive at any later time, and the resumption here then changes nothing.
func (w *jobControl) pauseForAWhile(g *controlledGroup, r *rand.Rand) error {
	_, pausedAgain, err := w.setPaused(g, "pause")
	if err != nil {
		return err
	}
	pause := interval{from: time.Now()}
	wait(w.input, r, 2*time.Second)
	pause.to = time.Now()
	changed, again, err := w.setPaused(g, "resume")
	w.mu.Lock()
	defer w.mu.Unlock()
	if !g.resumedAgain || changed && !pausedAgain {
		g.pauses = append(g.pauses, pause)
	}
	g.resumedAgain = g.resumedAgain || again
	return err
}

func (w *jobControl) slowest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(len(w.groups["ordered"].runs), len(w.groups["unordered"].runs))
}

// finished returns an error while the group has a job left.
func (w *jobControl) finished(g *controlledGroup) error {
	_, _, err := w.setPaused(g, "resume") // an abandoned attempt to pause may have arrived late
	var left []string
	w.locked(func() { left = g.unfinished(w.pushed) })
	for _, state := range []string{"running", "retrying"} {
		jobs, listErr := w.list(g, state)
		err = errors.Join(err, listErr)
		for _, j := range jobs {
			left = append(left, *j.TransactionID)
		}
	}
	if len(left) > 0 {
		return fmt.Errorf("group %s has neither completed nor canceled %v", g.name, left)
	}
	return err
}

func (w *jobControl) check() (summary string, err error) {
	for _, g := range w.groups {
		err = errors.Join(err, w.eventually(func() error { return w.finished(g) }))
		w.locked(func() {
			err = errors.Join(err, violations(g.violations()))
			summary += fmt.Sprintf("%s: %d deliveries, %d cancellations, %d pauses; ", g.name, len(g.runs), len(g.cancellations), len(g.pauses))
		})
	}
	return fmt.Sprint(summary, len(w.pushed), " jobs"), err
}
