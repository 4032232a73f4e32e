//go:build long

package chaos

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

const resultsQueue = "returning-jobs"

// resultsQueues are the queues of its workers, in order of priority. So this workload also checks pops of several queues.
var resultsQueues = []string{"urgent-" + resultsQueue, resultsQueue}

// resultGroups says for each group whether it is unordered.
var resultGroups = map[string]bool{"results-in-order": false, "results-any-order": true}

// jobResults checks the results of jobs, and the wait for them. Each run of a job returns another value. A finished job must
// show that of a run of its own that has succeeded, or that the storage limit has refused it, and never another one later.
type jobResults struct {
	*scenario
	pushed []string // written by the one writer

	mu        sync.Mutex           // guards the fields below
	succeeded map[string][2]string // by result: the group and the job
	seen      map[[2]string]string // by group and job: the first result that a client has got
}

func startResults(s *scenario) workload {
	w := &jobResults{scenario: s, succeeded: map[string][2]string{}, seen: map[[2]string]string{}}
	var groups []string
	for group := range resultGroups {
		groups = append(groups, group)
	}
	for _, queue := range resultsQueues {
		s.must(s.call(http.MethodPost, "configure", fields{"queue": queue, "options": fields{
			"dedupWindowSeconds": 86400, "retryDelay": 20, "retryLimit": 1000, "workerGroups": groups,
		}}, nil))
	}
	for group, unordered := range resultGroups {
		for _, n := range s.site.Nodes { // each worker prefers another broker
			urls := []string{n.url(), s.site.Nodes[0].url(), s.site.Nodes[1].url()}
			s.inEachPeriod("a worker of "+group, func(p *loadPeriod) error {
				cfg := client.WorkerConfig{URLs: urls, Queues: resultsQueues, Group: group, Unordered: unordered, Concurrency: 2, Lease: p.lease(jobsLease)}
				return s.runWorker(p.ctx, cfg, func(_ context.Context, job *client.Job) error { return w.handle(group, job) })
			})
		}
	}
	s.write(200*time.Millisecond, func(r *mathrand.Rand) error {
		id := fmt.Sprint([]string{"urgent-", "", ""}[len(w.pushed)%3], "job-", len(w.pushed))
		w.pushed = append(w.pushed, id)
		if _, err := s.push(resultsQueueOf(id), fmt.Sprint(r.IntN(2)), id); err != nil {
			return err
		}
		if err := w.read(groups[r.IntN(len(groups))], id); errors.Is(err, errWrongResult) { // a fault may cause any other error
			return err
		}
		return nil
	})
	return workload{check: w.check, progress: func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.seen)
	}}
}

func resultsQueueOf(id string) string {
	if strings.HasPrefix(id, "urgent-") {
		return resultsQueues[0]
	}
	return resultsQueue
}

func (w *jobResults) handle(group string, job *client.Job) error {
	result := rand.Text()
	job.SetResult(result)
	if job.Offset%3 == 0 && job.Attempt == 1 {
		return errors.New("the first attempt fails")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.succeeded[result] = [2]string{group, job.ID}
	return nil
}

var errWrongResult = errors.New("wrong result")

// read waits briefly for a job, and checks its result.
func (w *jobResults) read(group, id string) error {
	var job api.Job
	query := url.Values{"consumerGroup": {group}, "wait": {"1s"}}
	if err := w.call(http.MethodGet, "jobs/"+resultsQueueOf(id)+"/"+id+"?"+query.Encode(), nil, &job); err != nil {
		return err
	}
	if !job.Ended() && job.Result == nil {
		return fmt.Errorf("%s is %s in group %s", id, job.State, group)
	}
	var result string
	_ = json.Unmarshal(job.Result, &result) // any other value is that of no run
	w.mu.Lock()
	defer w.mu.Unlock()
	key := [2]string{group, id}
	refused := result == "" && strings.Contains(job.ResultError, "storage full")
	if earlier, ok := w.seen[key]; job.Outcome != "completed" || w.succeeded[result] != key && !refused || ok && earlier != result {
		return fmt.Errorf("%w: %s is %s in group %s with %q, which is from %v; earlier it had %q", errWrongResult, id, job.State, group, result, w.succeeded[result], earlier)
	}
	w.seen[key] = result
	return nil
}

func (w *jobResults) check() (summary string, _ error) {
	var found []string
	for _, id := range w.pushed {
		for group := range resultGroups {
			var wrong error
			err := w.eventually(func() error {
				err := w.read(group, id)
				if errors.Is(err, errWrongResult) {
					wrong, err = err, nil
				}
				return err
			})
			if err != nil {
				return "", err
			}
			if wrong != nil {
				found = append(found, wrong.Error())
			}
		}
	}
	return fmt.Sprintf("%d jobs in each of %d groups, with %d successful runs", len(w.pushed), len(resultGroups), len(w.succeeded)), violations(found)
}
