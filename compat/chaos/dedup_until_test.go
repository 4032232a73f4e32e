//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const recurringPartitions, recurringIDs, recurringGroup = 2, 3, "runner"

// recurring pushes a few ids again and again to a topic with dedupUntil=completed, while a worker finishes them.
type recurring struct {
	*idTopic
	queueWide bool
	pushes    int
	jobs      map[position]jobTimes // written by the worker
	handled   atomic.Int64          // jobs whose ack was confirmed
}

// jobTimes bound when a message was stored and when it was finished.
type jobTimes struct {
	storedBy   time.Duration // a response first showed it
	finishFrom time.Duration // the first request that could finish it began
	finishedBy time.Duration // a response first confirmed that it is finished
}

func timesOf(jobs map[position]jobTimes, at position) jobTimes {
	if times, ok := jobs[at]; ok {
		return times
	}
	return jobTimes{never, never, never}
}

// startRecurring has an ordered group in partition scope, and an unordered group in queue scope.
func startRecurring(s *scenario) workload {
	var both []*recurring
	for _, scope := range []string{"partition", "queue"} {
		c := &recurring{queueWide: scope == "queue", jobs: map[position]jobTimes{}, idTopic: s.createIDTopic("recurring-"+scope, recurringPartitions,
			fields{"queen.dedup.scope": scope, "queen.dedup.until": "completed"})}
		s.must(s.call(http.MethodPost, c.popPath(fmt.Sprint("subscriptionMode=new&ordered=", !c.queueWide)), nil, nil))
		s.write(600*time.Millisecond, c.race)
		s.write(300*time.Millisecond, c.work)
		both = append(both, c)
	}
	return workload{
		progress: func() int {
			return min(both[0].progress(), both[1].progress())
		},
		check: func() (string, error) {
			first, firstErr := both[0].check()
			second, err := both[1].check()
			return first + "; " + second, errors.Join(firstErr, err)
		},
	}
}

func (c *recurring) progress() int { return min(c.leastAcks("HTTP"), int(c.handled.Load())) }

func (c *recurring) partitionFor(r *rand.Rand, usual int32) int32 {
	if c.queueWide {
		return r.Int32N(recurringPartitions)
	}
	return usual
}

// race writes one id at both brokers at once.
func (c *recurring) race(r *rand.Rand) error {
	c.pushes++
	n := r.Int32N(recurringIDs)
	var wg sync.WaitGroup
	for i, node := range c.site.Nodes {
		w, write := c.newWrite(fmt.Sprint("job-", n), c.partitionFor(r, n%recurringPartitions)), c.overHTTP
		if c.pushes%4 == i {
			write = c.overKafka
		}
		wg.Go(func() { write(node, w) })
	}
	wg.Wait()
	return nil
}

func (c *recurring) popPath(query string) string {
	return fmt.Sprintf("pop/queue/%s?consumerGroup=%s&%s", c.name, recurringGroup, query)
}

// work pops one job, and completes, repeats, returns or dead-letters it with a single request.
func (c *recurring) work(r *rand.Rand) error {
	var popped struct{ Messages []received }
	err := c.call(http.MethodPost, c.popPath("batch=1&wait=true&timeout=500"+c.leaseParameter(3*time.Second)), nil, &popped)
	if err != nil || len(popped.Messages) == 0 {
		return err
	}
	m := popped.Messages[0]
	times := timesOf(c.jobs, m.position)
	times.storedBy = min(times.storedBy, c.history.Now())
	wait(c.ctx, r, 50*time.Millisecond)
	action := []string{"repeat", "completed", "repeat", "dlq", "retry"}[c.handled.Load()%5]
	ack := fields{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "consumerGroup": recurringGroup, "status": action}
	began, confirmed := c.history.Now(), false
	if action == "repeat" {
		confirmed = c.ackAndPush(r, m, ack)
	} else {
		var results [1]struct{ Success bool }
		err := callJSON(c.ctx, http.MethodPost, c.anyNode(r), "ack", ack, &results)
		confirmed = err == nil && results[0].Success
	}
	if action != "retry" {
		times.finishFrom = min(times.finishFrom, began)
		if confirmed {
			times.finishedBy = min(times.finishedBy, c.history.Now())
		}
	}
	c.jobs[m.position] = times
	if confirmed {
		c.handled.Add(1)
	}
	return nil
}

// ackAndPush completes a job and pushes its id in one HTTP transaction, and reports whether that committed.
func (c *recurring) ackAndPush(r *rand.Rand, m received, ack fields) bool {
	usual := int32(m.Partition[0] - '0')
	w := c.newWrite(m.TransactionID, c.partitionFor(r, usual))
	ack["type"], ack["status"] = "ack", "completed"
	var result struct{ Success bool }
	operations := []fields{{"type": "push", "items": []fields{c.item(w)}}, ack}
	err := callJSON(c.ctx, http.MethodPost, c.anyNode(r), "transaction", fields{"operations": operations}, &result)
	if err == nil && result.Success {
		w.outcome = Stored
	}
	c.add("transaction", w)
	return w.outcome == Stored
}

func (c *recurring) check() (string, error) {
	copies, err := c.copies()
	if err != nil {
		return "", err
	}
	dropped, found := checkRecurring(c.writes, copies, c.jobs)
	again := 0
	for _, records := range copies {
		again += len(records) - 1
	}
	summary := fmt.Sprintf("%s stored ids again %d times, %d with an ack, and dropped %d", c.name, again, c.acks["transaction"], dropped)
	if err := errors.Join(violations(found), showsLittle(summary, again, c.acks["transaction"], dropped)); err != nil {
		return summary, fmt.Errorf("%s: %w", c.name, err)
	}
	return summary, nil
}

// checkRecurring requires that no two copies of an id were unfinished at once, and that each dropped write
// met a copy that may have been unfinished. It returns the number of dropped writes.
func checkRecurring(writes []idWrite, copies map[string][]*kgo.Record, jobs map[position]jobTimes) (dropped int, found []string) {
	byValue := map[string]idWrite{}
	for _, w := range writes {
		byValue[w.value] = w
	}
	stored, times := map[string]*kgo.Record{}, map[*kgo.Record]jobTimes{}
	for id, records := range copies {
		for i, r := range records {
			w, t := byValue[string(r.Value)], timesOf(jobs, placeOf(r))
			if stored[w.value] != nil {
				found = append(found, fmt.Sprintf("%v is stored twice", w))
			}
			if w.acknowledged() {
				t.storedBy = min(t.storedBy, w.end)
			}
			stored[w.value], times[r] = r, t
			// The log does not order copies in different partitions, so either may be the earlier one.
			for _, other := range records[:i] {
				if o := times[other]; o.finishFrom > t.storedBy && t.finishFrom > o.storedBy || o.finishFrom == never && t.finishFrom == never {
					found = append(found, fmt.Sprintf("%s was unfinished at %v and at %v at once", id, placeOf(other), placeOf(r)))
				}
			}
		}
	}
	for _, w := range writes {
		excuses := func(r *kgo.Record) bool {
			return w.describes(r) && times[r].finishedBy >= w.start && byValue[string(r.Value)].start <= w.end
		}
		switch r := stored[w.value]; {
		case !w.acknowledged():
		case r != nil:
			if !w.describes(r) {
				found = append(found, fmt.Sprintf("%v is really at %v", w, placeOf(r)))
			}
		case w.outcome == Stored:
			found = append(found, fmt.Sprintf("%v is lost", w))
		case slices.ContainsFunc(copies[w.id], excuses):
			dropped++
		default:
			found = append(found, fmt.Sprintf("%v was dropped without an unfinished copy", w))
		}
	}
	return dropped, found
}
