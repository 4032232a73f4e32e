//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"queenmq/queen/client"
)

const jobsPartitions = 3

// jobKinds is the cycle of behaviours. A job's payload is its kind and its number.
var jobKinds = []string{"result", "plain", "result", "flaky", "result", "plain", "result", "poison", "result", "result", "hopeless"}

// jobStage is a group that works off a queue and pushes to a topic without deduplication, so that
// nothing can hide a result that is written twice.
type jobStage struct {
	queue, group string
	unordered    bool
	ran          string // a file with a line for each run of a plain job
}

func (st *jobStage) results() string { return "tasks-results-" + st.group }

// jobs checks package client's producer and worker, and queen work. Each stage has a worker in this
// process and one in a process of its own, and both are killed again and again.
type jobs struct {
	*scenario
	urls     []string
	producer *client.Producer
	stages   []*jobStage
	workers  []killableWorker
	pushed   []string // written by the one writer
	kills    atomic.Int64
}

func startJobs(s *scenario) workload {
	j := &jobs{scenario: s, stages: []*jobStage{
		{queue: "tasks", group: "in-order"},
		{queue: "tasks", group: "any-order", unordered: true},
		{queue: "tasks-cumulative", group: "cumulative", unordered: true},
	}}
	for _, n := range s.site.Nodes {
		j.urls = append(j.urls, n.url())
	}
	for queue, mode := range map[string]string{"tasks": "individual", "tasks-cumulative": "cumulative"} {
		s.createTopic(queue, jobsPartitions, nil, fields{"dedupWindowSeconds": 86400, "retryLimit": 3, "retryDelay": 20, "retryBackoff": 2, "ackMode": mode})
	}
	var written []func() int
	for _, st := range j.stages {
		s.createTopic(st.results(), jobsPartitions, nil, nil)
		st.ran, written = filepath.Join(s.TempDir(), "ran"), append(written, s.written(st.results()))
		j.workers = append(j.workers, j.startGoWorker(st), j.startProcessWorker(st))
	}
	j.produce()
	s.write(time.Second, j.killWorker)
	first := s.period.Load()
	s.inEachPeriod("restart the workers with the next lease", func(p *loadPeriod) (err error) {
		if p == first {
			return nil
		}
		for _, w := range j.workers {
			err = errors.Join(err, w.killAndRestart())
		}
		if errors.Is(err, context.Canceled) { // the test has ended
			return nil
		}
		return err
	})
	freeze := Fault{"SIGSTOP a worker", func(ctx context.Context, r *rand.Rand) error {
		j.workers[r.IntN(len(j.workers))].freeze(func() { s.outlast(ctx, r) })
		return nil
	}}
	return workload{check: j.check, faults: []Fault{freeze}, progress: func() int {
		return min(written[0](), written[1](), written[2]())
	}}
}

// produce sends jobs without waiting for their results, so that retries must keep their order.
func (j *jobs) produce() {
	cfg := j.site.clientConfig()
	cfg.Timeout = 3 * time.Second
	p, err := client.NewProducer(client.ProducerConfig{URLs: j.urls, Client: cfg, RetryFor: time.Hour})
	j.must(err)
	j.producer = p
	j.Cleanup(func() { _ = p.Close(j.ctx) }) // check reports its errors
	j.write(250*time.Millisecond, func(r *rand.Rand) error {
		for range 1 + r.IntN(6) {
			n := len(j.pushed)
			job := fmt.Sprintf("%s-%06d", jobKinds[n%len(jobKinds)], n)
			j.pushed = append(j.pushed, job)
			for _, queue := range []string{"tasks", "tasks-cumulative"} {
				m := client.Message{Queue: queue, Partition: fmt.Sprint(r.IntN(jobsPartitions)), Payload: []byte(`"` + job + `"`)}
				if _, err := p.Send(j.ctx, m); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func (j *jobs) killWorker(r *rand.Rand) error {
	if j.light() {
		return nil
	}
	j.kills.Add(1)
	return j.workers[r.IntN(len(j.workers))].killAndRestart()
}

// jobScript is jobStage.handle for queen work. $0 is the file of plain jobs.
const jobScript = `read -r job; sleep 0.02
case $job in
'"plain-'*) echo "$job" >> "$0"; exit;;
'"flaky-'*) [ "$QUEEN_JOB_ATTEMPT" != 1 ] || exit 1;;
'"poison-'*) exit 1;;
'"hopeless-'*) exit 65;;
esac
printf %s "$job"`

func (st *jobStage) handle(_ context.Context, job *client.Job) error {
	kind, _, _ := strings.Cut(string(job.Payload[1:]), "-")
	if kind == "plain" {
		return st.handlePlain(job)
	}
	job.Push(client.Message{Queue: st.results(), Partition: job.Partition, Payload: job.Payload})
	switch {
	case kind == "flaky" && job.Attempt == 1:
		return client.RetryAfter(100*time.Millisecond, errors.New("the first attempt fails"))
	case kind == "poison":
		panic("every attempt fails")
	case kind == "hopeless":
		return client.DeadLetter(errors.New("no attempt can succeed"))
	}
	return nil
}

func (st *jobStage) handlePlain(job *client.Job) error {
	f, err := os.OpenFile(st.ran, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%s\n", job.Payload)
	return errors.Join(err, f.Close())
}

func (j *jobs) check() (summary string, _ error) {
	ctx, cancel := context.WithTimeout(j.ctx, progressTimeout)
	defer cancel()
	errs := []error{j.producer.Flush(ctx)}
	for _, st := range j.stages {
		if err := errors.Join(j.awaitFinished(st), j.checkStage(st)); err != nil {
			errs = append(errs, fmt.Errorf("group %s: %w", st.group, err))
		}
	}
	return fmt.Sprintf("%d jobs in each of %d groups, %d workers killed", len(j.pushed), len(j.stages), j.kills.Load()), errors.Join(errs...)
}

// awaitFinished waits as long as the backlog shrinks. After a long run on a slow machine, it is large.
func (j *jobs) awaitFinished(st *jobStage) (err error) {
	for left, r := math.MaxInt, j.random(); err == nil && left > 0 && wait(j.ctx, r, 200*time.Millisecond); {
		err = j.eventually(func() error {
			var depth struct{ Pending int }
			if err := j.call(http.MethodGet, "resources/queues/"+st.queue+"/depth?group="+st.group, nil, &depth); err != nil {
				return err
			}
			if depth.Pending >= left {
				return fmt.Errorf("%d jobs are unfinished", depth.Pending)
			}
			left = depth.Pending
			return nil
		})
	}
	return err
}

// checkStage requires that each job was stored once and has the one outcome of its kind.
func (j *jobs) checkStage(st *jobStage) error {
	stored, misplaced, inputErr := j.countInOrder(st.queue)
	results, overtaken, resultErr := j.countInOrder(st.results())
	letters, letterErr := deadLetters[struct{ ConsumerGroup, Data string }](j.scenario, st.queue)
	ran, fileErr := os.ReadFile(st.ran)
	if err := errors.Join(inputErr, resultErr, letterErr, fileErr); err != nil {
		return err
	}
	found := misplaced
	if !st.unordered {
		found = append(found, overtaken...)
	}
	dead := map[string]int{}
	for _, d := range letters {
		if d.ConsumerGroup == st.group {
			dead[d.Data]++
		}
	}
	for _, job := range j.pushed {
		want := [3]int{1, 1, 0}
		switch kind, _, _ := strings.Cut(job, "-"); kind {
		case "poison", "hopeless":
			want = [3]int{1, 0, 1}
		case "plain":
			want = [3]int{1, 0, 0}
			if !strings.Contains(string(ran), job) {
				found = append(found, job+" never ran")
			}
		}
		if got := [3]int{stored[job], results[job], dead[job]}; got != want {
			found = append(found, fmt.Sprintf("%s has %v copies, results and dead letters, want %v", job, got, want))
		}
	}
	return violations(found)
}

// countInOrder counts the payloads of a topic, and lists those that follow a later job in their partition.
func (j *jobs) countInOrder(topic string) (counts map[string]int, late []string, _ error) {
	records, err := j.readTopics(topic)
	counts, last := map[string]int{}, map[int32]string{}
	for _, r := range records {
		job := entry(r).ID
		_, number, _ := strings.Cut(job, "-")
		counts[job]++
		if number < last[r.Partition] {
			late = append(late, fmt.Sprintf("%s follows job %s in %s", job, last[r.Partition], topic))
		}
		last[r.Partition] = number
	}
	return counts, late, err
}
