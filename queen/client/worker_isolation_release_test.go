//go:build release

package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/queen/client"
)

func TestEachSuspectRunsAloneAtOneOfSeveralWorkers(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		c.push("p/suspect1", "p/suspect2", "p/suspect3")
		c.expire(kind, "p", 3, 3)
		c.push("p/a", "p/b")
		c.fill(200, 5)
		var runs journal
		var workers []*running
		for range 3 {
			url, leased := c.leasedJobs()
			workers = append(workers, c.start(client.WorkerConfig{URLs: []string{url}, Concurrency: 4}, func(_ context.Context, job *client.Job) error {
				if strings.Contains(job.ID, "suspect") {
					c.pending() // takes a round trip, in which the worker could pop
					runs.add(fmt.Sprintf("%s:%d:%d", job.ID, job.Attempt, leased()))
				}
				return nil
			}))
		}
		for _, w := range workers {
			w.drain()
		}
		want(t, "[p/suspect1:4:1 p/suspect2:4:1 p/suspect3:4:1]", slices.Sorted(strings.FieldsSeq(runs.String())))
	})
}

func TestTwoExpiredLeasesMakeASuspectOnlyBeforeALastDelivery(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		for maxDeliveries, alone := range map[int]bool{3: true, 4: false} {
			c.configure(jobs, fmt.Sprintf(`{"maxDeliveries":%d}`, maxDeliveries))
			c.push(fmt.Sprint("p/", maxDeliveries))
			c.expire(kind, "p", 1, 2)
			log := make(logLines, 100)
			c.start(client.WorkerConfig{Logger: log.logger()}, func(context.Context, *client.Job) error {
				return client.DeadLetter(nil)
			}).drain()
			line := <-log
			for !strings.Contains(line, "runs alone") && !strings.Contains(line, "job failed") {
				line = <-log
			}
			want(t, fmt.Sprint(alone), strings.Contains(line, "runs alone"))
		}
	})
}

func TestDrainingWorkerResumesOnceAnotherHasRunTheSuspect(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		w := startDraining(c, kind)
		for c.pending() > 1 { // the draining worker leases the suspect for a moment now and then
			must(t, c.start(client.WorkerConfig{IdleTimeout: time.Millisecond}, succeed).wait())
		}
		c.push("r/later")
		w.awaitPending(1)
		w.finishLong()
		w.drain()
		want(t, "r/later:1 q/long:1", &w.runs)
	})
}

func TestShutdownLeavesAWaitingSuspectInTheQueue(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		w := startDraining(c, kind)
		w.cancel()
		w.finishLong()
		must(t, w.wait())
		m := ok(c.Pop(t.Context(), jobs, "p", url.Values{"consumerGroup": {group}})).Messages[0]
		want(t, "q/long:1 4 3", &w.runs, m.DeliveryCount, m.ExpiredLeases)
	})
}

func TestIdleTimeoutWaitsForTheJobsBesideASuspect(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.push("p/suspect", "q/a")
	c.expire(groupKind{}, "p", 1, 3)
	held := ok(c.Pop(t.Context(), jobs, "q", url.Values{"consumerGroup": {group}})).Messages[0]
	must(t, c.start(client.WorkerConfig{IdleTimeout: time.Nanosecond}, func(_ context.Context, job *client.Job) error {
		if job.ID == "p/suspect" {
			ok(c.Ack(t.Context(), held.Ack("retry")))
		}
		return nil
	}).wait())
	want(t, "0", c.pending())
}

func TestJobThatFailsOrWaitsIsNoLongerASuspect(t *testing.T) {
	t.Parallel()
	for name, result := range map[string]error{"fail": errors.New("no"), "snooze": client.Snooze(0), "postpone": client.Postpone(0)} {
		t.Run(name, func(t *testing.T) {
			forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
				c.configure(jobs, `{"maxDeliveries":7}`)
				c.push("p/a")
				c.expire(kind, "p", 1, 3)
				var runs journal
				log := make(logLines, 100)
				c.start(client.WorkerConfig{Logger: log.logger()}, func(context.Context, *client.Job) error {
					if runs.add("") < 4 { // the fourth run is the last delivery, unless it was postponed
						return result
					}
					return nil
				}).drain()
				log.await(t, `runs alone, because its leases keep expiring" queue=jobs id=p/a`)
				for range len(log) {
					if line := <-log; strings.Contains(line, "runs alone") {
						t.Error(line)
					}
				}
			})
		})
	}
}
