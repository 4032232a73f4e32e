//go:build long

package workers

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"queenmq/compat/testkit/poll"
)

func reportsEachOutcome(r *rig) {
	r.create(fields{"retryDelay": "10m"})
	r.group = r.queue + "-workers"
	r.push("done", "fail", "retry-after", "snooze", "postpone", "dead")
	r.awaitOutput(r.start(settings{Concurrency: 2}), "started done")
	r.awaitJob("done", "completed")
	for _, want := range []struct {
		id, state, reason string
		minutes           float64 // until its next run, at least, and less than six times that
	}{
		{"fail", "retrying, attempts 1, failures 1", "no such address", 4},
		{"retry-after", "retrying, attempts 1, failures 1", "rate limited", 30},
		{"snooze", "retrying, attempts 1, failures 0", "", 30},
		{"postpone", "retrying, attempts 0, failures 0", "", 30},
	} {
		job := r.awaitJob(want.id, want.state)
		if left := time.Until(job.NextRunAt.Time).Minutes(); left < want.minutes || left > 6*want.minutes || !strings.Contains(job.LastError, want.reason) {
			r.Errorf("%s runs in %.0f minutes, and has the error %.80q", want.id, left, job.LastError)
		}
	}
	if reason := r.awaitJob("dead", "dead").LastError; reason != "not an address" {
		r.Errorf("the dead letter has the error %q", reason)
	}
}

func storesAResultOnItsLastAttempt(r *rig) {
	r.create(fields{"retryLimit": 1})
	r.push("result")
	r.start(settings{})
	if job := r.awaitJob("result", "completed"); string(job.Result) != "[2]" {
		r.Errorf("the result is %s, want the number of the last attempt in a list", job.Result)
	}
}

func logsThatItsGroupIsNotNamed(r *rig) {
	r.create(fields{})
	r.group = r.queue + "-workers"
	r.push("a")
	p := r.start(settings{Concurrency: 1})
	advice := "queen queue set " + r.queue + " workerGroups=" + r.group
	r.awaitOutput(p, advice)
	r.push("b")
	r.awaitJob("b", "completed")
	if n := r.printed(advice); n != 1 {
		r.Errorf("the worker logged the advice %d times", n)
	}
}

func runsUpToItsConcurrency(r *rig) {
	r.create(fields{})
	r.push("a:hold", "b:hold", "c:hold", "d:hold")
	p := r.start(settings{Concurrency: 3})
	for _, id := range []string{"a", "b", "c"} {
		r.awaitOutput(p, "started "+id+" 1")
	}
	r.wantUncounted("d")
	r.release()
	r.awaitPending(1)
}

func carriesAcksInPops(r *rig) {
	const jobs = 300
	var requests, carried atomic.Int64
	r.create(fields{})
	r.push(quick("job-", jobs)...)
	r.start(settings{URLs: r.behind(func(q request, forward relay) (int, string) {
		requests.Add(1)
		if strings.HasPrefix(q.path, "pop/") {
			carried.Add(int64(strings.Count(q.body, "completed")))
		}
		return forward(q)
	})})
	r.awaitPending(0)
	if r.printed("started") != jobs || carried.Load() == 0 || requests.Load() >= 2*jobs {
		r.Errorf("%d runs of %d jobs took %d requests, and pops carried %d acks", r.printed("started"), jobs, requests.Load(), carried.Load())
	}
}

// The held job ends long before a worker would return its other jobs without a rate.
func returnsJobsThatWouldStartTooLateForTheRate(r *rig) {
	var returned atomic.Int64
	r.create(fields{"maxRate": "1000/s"})
	r.push("hold", "late")
	p := r.start(settings{URLs: r.behind(func(q request, forward relay) (int, string) {
		returned.Add(int64(strings.Count(q.body, "postpone")))
		q.path = strings.Replace(q.path, "batch=1&", "batch=10&", 1)
		return forward(q)
	})})
	r.awaitOutput(p, "started hold")
	time.Sleep(100 * time.Millisecond) //nolint:forbidigo // the 40 ms that the pop has allowed must pass
	r.release()
	r.awaitPending(0)
	if returned.Load() == 0 || r.printed("started late 1") != 1 {
		r.Errorf("%d jobs were returned, want the late one; the worker printed:\n%s", returned.Load(), r.output.String())
	}
}

func keepsOrderAfterAFailure(r *rig) {
	before, after := quick("before-", 2), quick("after-", 20)
	r.push(slices.Concat(before, []string{"fail-once"}, after)...)
	r.start(settings{Concurrency: 4, URLs: r.inBatches()})
	r.awaitPending(0)
	if got, want := r.started(), slices.Concat(before, []string{"fail-once", "fail-once"}, after); !slices.Equal(got, want) {
		r.Errorf("the jobs started in the order %v", got)
	}
}

func keepsOrderWithCumulativeAcks(r *rig) {
	r.create(fields{"ackMode": "cumulative"})
	r.push(slices.Concat(quick("before-", 2), []string{"hold"}, quick("after-", 20))...)
	p := r.start(settings{Concurrency: 4, URLs: r.inBatches()})
	r.awaitOutput(p, "started hold")
	r.push("last")
	r.awaitJob("last", "completed")
	r.awaitJob("hold", "running") // no later job of its batch has completed it
	r.release()
	r.awaitPending(0)
}

func explainsASerialQueue(r *rig) {
	r.push("a:hold", "b:hold")
	p := r.start(settings{Concurrency: 8})
	r.awaitOutput(p, "queen queue convert "+r.queue+" order=none --group __QUEUE_MODE__")
}

// No job's bytes keep it or its neighbors from running.
func runsAwkwardJobs(r *rig) {
	r.create(fields{})
	var items []fields
	for _, item := range []fields{
		{"transactionIdBase64": "/w==", "payload": 1, "keyBase64": "/w==", "headers": []fields{{"keyBase64": "/w==", "value": nil}, {"key": "", "valueBase64": "/w=="}}},
		{"dataBase64": "/wA="},
		{"dataBase64": ""},
		{"tombstone": true, "key": "k"},
		{"payload": json.RawMessage(strings.Repeat("[", 995) + strings.Repeat("]", 995))},
		{"payload": json.RawMessage(`{"data":"\"}],","n":` + strings.Repeat("9", 5000) + "}")},
		{"payload": json.RawMessage(`"\ud800"`), "transactionId": "\x00\n"},
	} {
		item["queue"] = r.queue
		items = append(items, item)
	}
	r.call(http.MethodPost, "push", fields{"items": items}, nil)
	r.start(settings{Concurrency: 8})
	poll.Until(r, "every job's start", func() bool { return r.printed("started") == len(items) })
	r.awaitPending(0)
	if r.printed("failed") > 0 {
		r.Error("a job or a request has failed")
	}
}

func failsAJobAtItsTimeout(r *rig) {
	r.create(fields{"retryLimit": 0})
	r.push("hold")
	p := r.start(settings{Timeout: 200})
	r.awaitOutput(p, "interrupted hold")
	if reason := r.awaitJob("hold", "dead").LastError; !strings.Contains(reason, "timeout") {
		r.Errorf("the error is %q", reason)
	}
}

func givesUpOnStuckHandlers(r *rig) {
	r.create(fields{"retryLimit": 0})
	r.push("a:stuck")
	p := r.start(settings{Concurrency: 2, Timeout: 1000, CancelTimeout: 100})
	if reason := r.awaitJob("a", "dead").LastError; !strings.Contains(reason, "did not return") {
		r.Errorf("the error is %q", reason)
	}
	r.push("b:stuck")
	r.awaitExit(p, 1)
	r.awaitJob("b", "dead")
	r.awaitOutput(p, "restart the process")
}

func interruptsACanceledJob(r *rig) {
	r.create(fields{})
	r.push("unwanted:hold", "wanted:hold")
	p := r.start(settings{Concurrency: 2, Lease: 9000, URLs: r.inBatches()})
	r.awaitOutput(p, "started unwanted")
	r.call(http.MethodPost, "jobs/"+r.queue+"/unwanted/cancel", fields{}, nil)
	r.awaitOutput(p, "interrupted unwanted")
	r.release()
	r.awaitJob("wanted", "completed")
	r.awaitJob("unwanted", "canceled")
	if r.printed("interrupted wanted") > 0 {
		r.Error("the other job of the lease was interrupted")
	}
}

func stopsWhenIdle(r *rig) {
	r.create(fields{})
	r.push(quick("job-", 50)...)
	r.awaitExit(r.start(settings{Concurrency: 4, IdleTimeout: 1}), 0)
	if left := r.pending(); left > 0 {
		r.Errorf("%d jobs are left", left)
	}
}
