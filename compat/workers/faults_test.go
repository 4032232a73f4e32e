//go:build long

package workers

import (
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

func keepsASlowJob(r *rig) {
	const lease = 2 * time.Second
	var firstSeen sync.Map // by lease: after a stall of the machine, the job starts again under a new one
	var outlived atomic.Bool
	r.create(fields{})
	r.push("hold")
	r.start(settings{Lease: int(lease.Milliseconds()), URLs: r.behind(func(q request, forward relay) (int, string) {
		first, _ := firstSeen.LoadOrStore(q.path, time.Now())
		late := time.Since(first.(time.Time)) > lease
		status, response := forward(q)
		if late && strings.HasSuffix(q.path, "/extend") && strings.Contains(response, `"success":true`) {
			outlived.Store(true)
		}
		return status, response
	})})
	poll.Until(r, "an extension after the lease's first end", outlived.Load)
	r.release()
	r.awaitJob("hold", "completed")
}

func interruptsAJobWhoseLeaseIsLost(r *rig) {
	r.create(fields{})
	r.push("hold")
	frozen := r.start(settings{Lease: 2000})
	r.awaitOutput(frozen, "started hold")
	r.signal(frozen, syscall.SIGSTOP)
	taken := harness.Pop(r.Context(), r.T, r.broker, "/api/v1/pop/queue/"+r.queue+"?wait=true&timeout=120000&leaseSeconds=600")
	r.signal(frozen, syscall.SIGCONT)
	r.awaitOutput(frozen, "interrupted hold")
	r.push("next")
	r.awaitJob("next", "completed")
	if job := r.awaitJob("hold", "running"); len(taken) != 1 || job.Failures > 0 {
		r.Errorf("the second worker got %d jobs, and the job has %d failures", len(taken), job.Failures)
	}
}

// twoBrokers gives the rig a database of its own, and returns a second broker that the worker lists first.
func (r *rig) twoBrokers() (first *broker.Process, urls []string) {
	dir := broker.TempDataDir(r)
	r.broker = harness.Start(r.T, broker.Config{DataDir: dir, Env: []string{harness.NoForwarding}})
	first = harness.Second(r.T, dir, harness.NoForwarding)
	return first, []string{"http://" + first.HTTP, "http://" + r.broker.HTTP}
}

func survivesAKilledBroker(r *rig) {
	first, urls := r.twoBrokers()
	r.create(fields{})
	r.push("a:hold", "b:hold")
	p := r.start(settings{Concurrency: 2, URLs: urls})
	r.awaitOutput(p, "started a")
	r.awaitOutput(p, "started b")
	r.push(quick("job-", 200)...)
	if err := first.Kill(); err != nil {
		r.Fatal(err)
	}
	r.release()
	r.awaitPending(0)
	if runs := r.printed("started"); runs != 202 {
		r.Errorf("202 jobs ran %d times", runs)
	}
}

func leavesAFrozenBroker(r *rig) {
	var frozen atomic.Bool
	var extended atomic.Int64
	r.create(fields{})
	r.push("hold")
	first := r.behind(func(q request, forward relay) (int, string) {
		if frozen.Load() {
			<-r.Context().Done()
		}
		return forward(q)
	})
	second := r.behind(func(q request, forward relay) (int, string) {
		extended.Add(int64(strings.Count(q.path, "/extend")))
		return forward(q)
	})
	p := r.start(settings{Lease: 6000, URLs: append(first, second...)})
	r.awaitOutput(p, "started hold")
	frozen.Store(true)
	poll.Until(r, "an extension at the second broker", func() bool { return extended.Load() > 0 })
	r.release()
	r.awaitJob("hold", "completed")
}

func repeatsAnAckUntilItIsStored(r *rig) {
	faults := []fault{
		func(request, relay) (int, string) { return hangUp, "" },
		func(request, relay) (int, string) { return http.StatusTooManyRequests, "{}" },
		func(request, relay) (int, string) { return http.StatusOK, "<html>" },
		func(q request, _ relay) (int, string) {
			const results = `[{"success":false,"code":"unavailable"}]`
			if strings.HasPrefix(q.path, "pop/") {
				return http.StatusOK, `{"success":true,"messages":[],"acknowledgments":` + results + "}"
			}
			return http.StatusOK, results
		},
		func(q request, forward relay) (int, string) { forward(q); return hangUp, "" },
	}
	var acks atomic.Int64
	r.create(fields{})
	r.push("job")
	p := r.start(settings{URLs: r.behind(func(q request, forward relay) (int, string) {
		if strings.Contains(q.body, "completed") {
			if n := int(acks.Add(1)); n <= len(faults) {
				return faults[n-1](q, forward)
			}
		}
		return forward(q)
	})})
	poll.Until(r, "the last ack", func() bool { return int(acks.Load()) > len(faults) || !p.Running() })
	r.push("next")
	r.awaitJob("next", "completed")
	r.awaitJob("job", "completed")
	if r.printed("started job") != 1 || r.printed("may run again") > 0 {
		r.Error("the job ran again, or the worker gave up its lease")
	}
}

// The resent ack of the first copy must not complete the second, which is still running.
func repeatsTheAckOfARepeatedID(r *rig) {
	var acks atomic.Int64
	r.create(fields{"dedupWindowSeconds": 0})
	r.push("twice:quick")
	r.push("twice:hold")
	r.start(settings{Concurrency: 4, URLs: r.behind(func(q request, forward relay) (int, string) {
		if !strings.Contains(q.body, `"twice"`) {
			return forward(q)
		}
		status, response := forward(request{"ack/batch", q.body}) // the lease of a lost pop would outlast the test
		if acks.Add(1) == 1 {
			return hangUp, ""
		}
		if strings.HasPrefix(q.path, "pop/") {
			return status, `{"success":true,"messages":[],"acknowledgments":` + response + "}"
		}
		return status, response
	})})
	poll.Until(r, "the second ack, and the start of the second copy", func() bool { return acks.Load() > 1 && r.printed("started twice") == 2 })
	if left := r.pending(); left != 1 {
		r.Errorf("%d jobs are left, want 1", left)
	}
	r.release()
	r.awaitPending(0)
	if r.printed("started twice") != 2 || r.printed("may run again") > 0 {
		r.Error("a job ran again, or the worker gave up its lease")
	}
}

func isolatesAJobThatCrashesIt(r *rig) {
	r.create(fields{"maxDeliveries": 8, "retryLimit": 7})
	r.push("a:hold", "crash", "b:hold")
	// The other jobs end only when the isolation begins. If they are running then, the worker postpones the suspect and waits for them.
	urls, postponed := r.notingPostponements()
	config := settings{Concurrency: 4, Lease: 1000, URLs: urls}
	p := r.start(config)
	poll.Until(r, "the end of all jobs", func() bool {
		if postponed.Load() || r.printed("runs alone") > 0 {
			r.release()
		}
		if !p.Running() {
			p = r.start(config)
		}
		return r.pending() == 0
	})
	r.awaitJob("crash", "dead")
	r.awaitJob("a", "completed")
	r.awaitJob("b", "completed")
}

func survivesItsLogReader(r *rig) {
	reader, writer, err := os.Pipe()
	if err != nil {
		r.Fatal(err)
	}
	defer writer.Close()
	_ = reader.Close()
	r.stderr = writer
	r.create(fields{"retryLimit": 0})
	p := r.start(settings{})
	for _, id := range []string{"a", "b", "c"} {
		r.push(id + ":fail")
		r.awaitJob(id, "dead")
	}
	r.signal(p, syscall.SIGTERM)
	r.awaitExit(p, 0)
}
