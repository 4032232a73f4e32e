//go:build long

package workers

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// precededBy creates a job queue that the rig's workers list before their own, and returns a rig for it.
func (r *rig) precededBy(suffix string) *rig {
	r.Helper()
	other := &rig{T: r.T, broker: r.broker, queue: r.queue + "-" + suffix}
	other.create(fields{})
	r.earlier = append(r.earlier, other.queue)
	return other
}

// started returns the ids of the jobs that have started, in order.
func (r *rig) started() (ids []string) {
	for _, m := range regexp.MustCompile(`(?m)^started (\S+)`).FindAllStringSubmatch(r.output.String(), -1) {
		ids = append(ids, m[1])
	}
	return ids
}

func takesTheFirstListedQueue(r *rig) {
	urgent := r.precededBy("urgent")
	r.create(fields{})
	r.push("hold", "bulk")
	p := r.start(settings{Concurrency: 1})
	r.awaitOutput(p, "started hold")
	urgent.push("first", "second")
	r.release()
	r.awaitOutput(p, "started bulk")
	if got, want := r.started(), []string{"hold", "first", "second", "bulk"}; !slices.Equal(got, want) {
		r.Errorf("started %v, want %v", got, want)
	}
}

// A worker with short jobs leases ahead, and so never has a free handler.
func runsAnUrgentJobBesideABacklog(r *rig) {
	const backlog, aheadMax = 2000, 500
	urgent := r.precededBy("urgent")
	r.create(fields{})
	r.push(quick("bulk-", backlog)...)
	var once sync.Once
	var leased, before atomic.Int64
	p := r.start(settings{Concurrency: 2, URLs: r.behind(func(q request, forward relay) (int, string) {
		if leased.Load() > 300 {
			once.Do(func() {
				urgent.push("urgent")
				before.Store(leased.Load())
			})
		}
		status, response := forward(q)
		leased.Add(int64(strings.Count(response, `"deliveryCount"`)))
		return status, response
	})})
	r.awaitOutput(p, "started urgent")
	if ahead := slices.Index(r.started(), "urgent") - int(before.Load()); ahead > aheadMax {
		r.Errorf("%d jobs that were leased after the urgent job's push started before it", ahead)
	}
}

func sharesItsHandlersAndOneRequest(r *rig) {
	var others []*rig
	for i := range 8 {
		others = append(others, r.precededBy(fmt.Sprint(i)))
	}
	r.create(fields{})
	var polls, requests atomic.Int64
	p := r.start(settings{Concurrency: 2, URLs: r.behind(func(q request, forward relay) (int, string) {
		requests.Add(1)
		if strings.Contains(q.path, "wait=true") {
			q.path = strings.Replace(q.path, "timeout=10000", "timeout=100000", 1)
			polls.Add(1)
		}
		return forward(q)
	})})
	poll.Until(r, "a long poll", func() bool { return polls.Load() > 0 })
	if n := requests.Load(); n != 2 {
		r.Errorf("an idle worker sent %d requests, want one pop and then one long poll", n)
	}
	others[7].push("a:hold")
	r.awaitOutput(p, "started a")
	others[3].push("b:hold")
	r.awaitOutput(p, "started b")
	r.push("c")
	r.wantUncounted("c")
	r.release()
	others[3].awaitJob("b", "completed")
	others[7].awaitJob("a", "completed")
}

func isolatesAJobOfALaterQueue(r *rig) {
	r.precededBy("empty")
	isolatesAJobThatCrashesIt(r)
}

func runsASuspectApartFromOtherQueues(r *rig) {
	other := r.precededBy("other")
	r.create(fields{"maxDeliveries": 2}) // so one expired lease makes a suspect
	r.push("suspect:stuck")
	harness.Pop(r.Context(), r.T, r.broker, "/api/v1/pop/queue/"+r.queue+"?wait=true&leaseSeconds=1")
	other.push("a:hold")
	urls, postponed := r.notingPostponements()
	p := r.start(settings{Concurrency: 4, URLs: urls})
	poll.Until(r, "the pop of the suspect", func() bool { return postponed.Load() || r.printed("started suspect") > 0 })
	if r.printed("started suspect") > 0 {
		r.Fatal("the suspect started beside a job of another queue")
	}
	r.awaitOutput(p, "no job starts until it can run by itself")
	r.release()
	r.awaitOutput(p, "started suspect 2")
	other.awaitJob("a", "completed")
	other.push("b")
	other.wantUncounted("b")
}

func stopsWhenAllQueuesAreIdle(r *rig) {
	first := r.precededBy("first")
	r.create(fields{})
	first.push("a")
	r.push("b")
	r.awaitExit(r.start(settings{Concurrency: 1, IdleTimeout: 200}), 0)
	first.awaitJob("a", "completed")
	r.awaitJob("b", "completed")
}

func saysOnceThatAQueueIsMissing(r *rig) {
	const text = "does not exist"
	var pops atomic.Int64
	p := r.start(settings{URLs: r.behind(func(q request, forward relay) (int, string) {
		q.path = strings.Replace(q.path, "timeout=10000", "timeout=1", 1)
		pops.Add(1)
		return forward(q)
	})})
	poll.Until(r, "some pops", func() bool { return pops.Load() > 3 })
	r.push("a")
	r.awaitOutput(p, "started a")
	r.signal(p, syscall.SIGTERM)
	r.awaitExit(p, 0)
	if r.printed(text) != 1 || r.printed(r.queue) == 0 {
		r.Errorf("the worker logged %q %d times, want once and with the name", text, r.printed(text))
	}
}

func namesTheMissingOneOfItsQueues(r *rig) {
	r.earlier = []string{r.queue + "-mistyped"}
	r.create(fields{})
	r.push("hold")
	p := r.start(settings{Concurrency: 1})
	r.awaitOutput(p, "does not exist")
	r.awaitOutput(p, r.earlier[0])
}
