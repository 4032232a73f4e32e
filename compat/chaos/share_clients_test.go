//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/chaos/sharecheck"
)

// The clients ignore errors, which are expected under faults. A group that makes no progress
// fails the test.

// pushBatch ignores the outcome, because the check starts from the log.
func (q *workQueue) pushBatch(r *rand.Rand) error {
	var items []map[string]any
	for p, n := r.IntN(stagePartitions), 1+r.IntN(12); len(items) < n; {
		items = append(items, map[string]any{"queue": q.topic, "partition": fmt.Sprint(p), "payload": 1})
	}
	_ = callJSON(q.ctx, http.MethodPost, q.anyNode(r), "push", map[string]any{"items": items}, nil)
	return nil
}

// deliver starts the record of a delivery, and chooses its action.
func (q *workQueue) deliver(r *rand.Rand, count int, requested time.Time) sharecheck.Delivery {
	d := sharecheck.Delivery{Count: count, Requested: requested, Received: time.Now(), Action: sharecheck.Accept}
	switch n := r.IntN(20); {
	case q.light():
	case n == 0:
		d.Action = sharecheck.Abandon
	case n == 1:
		d.Action = sharecheck.Reject
	case n < 7:
		d.Action = sharecheck.Release
	}
	return d
}

// record adds a delivery to the history. sent is when its acknowledgement was sent, and ok says
// whether that succeeded.
func (q *workQueue) record(j job, d sharecheck.Delivery, sent time.Time, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if ok && d.Action != sharecheck.Abandon {
		d.HeldUntil, d.Confirmed = sent, time.Now()
		q.confirmed[j.Group]++
	}
	q.history[j] = append(q.history[j], d)
}

// work usually pauses briefly, and sometimes for about as long as a lock lasts.
func (q *workQueue) work(ctx context.Context, r *rand.Rand) {
	if r.IntN(50) == 0 && !q.light() {
		wait(ctx, r, shareLock)
	}
	wait(ctx, r, sharePause/5)
}

// poll accepts records as an ordinary franz-go member, which does not confirm single records.
func (q *workQueue) poll(ctx context.Context, r *rand.Rand, cl *kgo.Client) {
	for rec := range cl.PollFetches(ctx).RecordsAll() {
		d := sharecheck.Delivery{Count: int(rec.DeliveryCount()), Received: time.Now(), Action: sharecheck.Accept}
		q.record(job{kafkaGroup, rec.Partition, rec.Offset}, d, time.Time{}, false)
	}
	q.work(ctx, r)
}

// fetch sends one ShareFetch, which acknowledges the records of the previous one.
func (q *workQueue) fetch(ctx context.Context, r *rand.Rand, c *shareConsumer) {
	q.work(ctx, r)
	if c.epoch > 0 && r.IntN(30) == 0 {
		c.epoch = -1
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	sent, previous := time.Now(), c.held
	acknowledged := c.fetch(ctx, 1+r.Int32N(16), int8(r.IntN(2)))
	for i, h := range c.held {
		c.held[i].Delivery = q.deliver(r, h.Count, sent)
	}
	for _, h := range previous {
		q.record(h.job, h.Delivery, sent, acknowledged[h.Partition])
	}
}

// popAndAck pops messages from any broker and acknowledges them at any broker.
func (q *workQueue) popAndAck(ctx context.Context, r *rand.Rand) {
	var popped struct {
		Messages []struct {
			job
			TransactionID, PartitionID, LeaseID string
			DeliveryCount                       int
		}
	}
	requested := time.Now()
	path := fmt.Sprintf("pop/queue/%s?consumerGroup=%s&ordered=false&wait=true&timeout=200&partitions=%d&batch=%d%s",
		q.topic, httpGroup, stagePartitions, 1+r.IntN(16), q.leaseParameter(shareLock))
	if callJSON(ctx, http.MethodGet, q.anyNode(r), path, nil, &popped) != nil || len(popped.Messages) == 0 {
		return
	}
	var held []heldRecord
	var acks []map[string]string
	for _, m := range popped.Messages {
		d := q.deliver(r, m.DeliveryCount, requested)
		if d.Action == sharecheck.Abandon {
			d.HeldUntil = requested.Add(shareLock * 9 / 10) // the margin allows for the database's clock
			q.record(m.job, d, time.Time{}, false)
			continue
		}
		status := [...]string{sharecheck.Accept: "completed", sharecheck.Release: []string{"retry", "failed"}[r.IntN(2)], sharecheck.Reject: "dlq"}[d.Action]
		held = append(held, heldRecord{m.job, d})
		acks = append(acks, map[string]string{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "status": status})
	}
	q.work(ctx, r)
	var results []struct{ Success bool }
	sent := time.Now()
	err := callJSON(ctx, http.MethodPost, q.anyNode(r), "ack/batch", map[string]any{"consumerGroup": httpGroup, "acknowledgments": acks}, &results)
	for i, h := range held {
		q.record(h.job, h.Delivery, sent, err == nil && results[i].Success)
	}
}
