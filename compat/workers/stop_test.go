//go:build long

package workers

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"queenmq/compat/testkit/poll"
)

func finishesItsJobAtEachSignal(r *rig) {
	r.create(fields{})
	for _, signal := range stopSignals {
		var polls, acks atomic.Int64
		id := strings.ReplaceAll(signal.String(), " ", "-")
		r.push(id + ":hold")
		p := r.start(settings{Concurrency: 2, URLs: r.behind(func(q request, forward relay) (int, string) {
			if q.path == "ack/batch" && acks.Add(1) == 1 {
				return http.StatusServiceUnavailable, "{}"
			}
			if strings.Contains(q.path, "wait=true") {
				q.path = strings.Replace(q.path, "timeout=10000", "timeout=100000", 1)
				polls.Add(1)
				defer polls.Add(-1)
			}
			return forward(q)
		})})
		r.awaitOutput(p, "started "+id)
		poll.Until(r, "the next long poll", func() bool { return polls.Load() == 1 })
		r.signal(p, signal)
		poll.Until(r, "the end of the long poll", func() bool { return polls.Load() == 0 })
		r.release()
		r.awaitExit(p, 0)
		r.awaitJob(id, "completed")
		if err := os.Remove(filepath.Join(r.dir, "release")); err != nil {
			r.Fatal(err)
		}
	}
}

func returnsUnstartedJobs(r *rig) {
	unstarted := quick("job-", 5)
	r.push(slices.Concat([]string{"hold"}, unstarted)...)
	p := r.start(settings{ShutdownTimeout: 1, URLs: r.inBatches()})
	r.awaitOutput(p, "started hold")
	r.awaitJob("job-4", "running")
	r.signal(p, syscall.SIGTERM)
	r.awaitExit(p, 0)
	r.wantUncounted(slices.Concat([]string{"hold"}, unstarted)...)
}

func returnsAJobAtTheShutdownTimeout(r *rig) {
	r.create(fields{})
	r.push("hold")
	p := r.start(settings{ShutdownTimeout: 200})
	r.awaitOutput(p, "started hold")
	r.signal(p, syscall.SIGTERM)
	r.awaitExit(p, 0)
	r.awaitOutput(p, "interrupted hold")
	r.wantUncounted("hold")
}

// After the cancel timeout, the job would have failed.
func returnsAStuckJobSoonAfterIt(r *rig) {
	r.create(fields{"retryDelay": "10m"})
	r.push("stuck")
	p := r.start(settings{ShutdownTimeout: 1})
	r.awaitOutput(p, "started stuck")
	r.signal(p, syscall.SIGTERM)
	r.awaitExit(p, 0)
	r.wantUncounted("stuck")
}

func exitsDespiteAnOpenHandle(r *rig) {
	r.create(fields{})
	r.push("leak", "stuck")
	p := r.start(settings{ShutdownTimeout: 1, CancelTimeout: 1})
	r.awaitOutput(p, "started stuck")
	r.signal(p, syscall.SIGTERM)
	r.awaitExit(p, 0)
	r.awaitJob("leak", "completed")
}

func exitsAtARepeatedSignal(r *rig) {
	r.create(fields{"retryDelay": "10m"})
	r.push("stuck")
	p := r.start(settings{ShutdownTimeout: longLease, CancelTimeout: longLease})
	r.awaitOutput(p, "started stuck")
	poll.Until(r, "the worker's exit", func() bool { return p.Cmd.Process.Signal(syscall.SIGINT) != nil })
	if r.printed("abandoned") > 0 { // the Go program only exits
		r.awaitJob("stuck", "retrying, attempts 1, failures 1")
	} else {
		r.awaitExit(p, 0)
	}
}

func stopsWhileNoBrokerResponds(r *rig) {
	var down atomic.Bool
	r.create(fields{})
	r.push("hold")
	p := r.start(settings{ShutdownTimeout: 200, URLs: r.behind(func(q request, forward relay) (int, string) {
		if down.Load() {
			return hangUp, ""
		}
		return forward(q)
	})})
	r.awaitOutput(p, "started hold")
	down.Store(true)
	r.release()
	r.awaitOutput(p, "retrying")
	r.signal(p, syscall.SIGTERM)
	r.awaitExit(p, 0)
}
