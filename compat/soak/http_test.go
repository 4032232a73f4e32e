//go:build soak

package soak

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

func (l *load) startHTTP() {
	for i, mode := range storageModes {
		group := l.workedQueue("orders-"+mode, "", 1, map[string]any{"storage": mode})
		l.push(group, []time.Duration{300 * time.Millisecond, time.Second, 2 * time.Second}[i], []int{200, 2000, 10_000}[i])
	}
	l.push(l.workedQueue("jobs", "jobs", 2, map[string]any{"storage": "database"}), 300*time.Millisecond, 200)
	l.push(l.workedQueue("keyed", "jobs", 2, map[string]any{"order": "key"}), 2*time.Second, 200)
	l.timers(l.workedQueue("timers", "", 1, map[string]any{}))
	l.transactions(l.workedQueue("invoices", "", 1, map[string]any{"dedupScope": "queue"}))
	l.keys()
	l.passingQueues()
	l.passingHTTPGroups("orders-database")
	l.writers.every(10*time.Second, "monitor", func(ctx context.Context, i int) error {
		_, overviewErr := l.via(i).Overview(ctx)
		_, groupsErr := l.via(i).Groups(ctx, nil)
		return errors.Join(overviewErr, groupsErr)
	})
}

// workedQueue creates a queue, and starts the workers of a group of the same name.
func (l *load) workedQueue(name, preset string, workers int, options map[string]any) *pending {
	options["retentionSeconds"], options["dedupWindowSeconds"] = retention.Seconds(), retention.Seconds()
	options["retryDelay"], options["retryLimit"], options["leaseTime"] = 200, 5, 5
	if preset == "jobs" {
		options["workerGroups"] = []string{name}
	}
	encoded, err := json.Marshal(options)
	must(l.t, err)
	_, err = l.via(0).Configure(l.t.Context(), api.ConfigureRequest{Queue: name, Preset: preset, Options: encoded})
	must(l.t, err)
	group := l.newGroup(name)
	for worker := range workers {
		l.readers.every(500*time.Millisecond, "work on "+name, func(ctx context.Context, i int) error {
			return l.work(ctx, l.via(i+worker), group, i)
		})
	}
	l.readers.every(15*time.Second, "replay dead letters of "+name, func(ctx context.Context, i int) error {
		_, err := l.via(i).ReplayDeadLetters(ctx, api.ReplayRequest{Queue: name})
		return err
	})
	return group
}

// work pops and acknowledges one batch. A message counts as consumed only when it is completed, so
// retries, expired leases and replayed dead letters must all come back.
func (l *load) work(ctx context.Context, c *client.Client, group *pending, step int) error {
	batch, err := c.Pop(ctx, group.group, "", url.Values{"consumerGroup": {group.group}, "partitions": {"4"}, "wait": {"true"}, "timeout": {"1000"}})
	if err != nil || len(batch.Messages) == 0 || step%100 == 99 { // the last abandons its lease
		return err
	}
	acks := make([]api.Ack, len(batch.Messages))
	for i, m := range batch.Messages {
		acks[i] = ackOf(m, "completed")
	}
	switch last := &acks[len(acks)-1]; {
	case step%20 == 7:
		last.Status = "dlq"
	case step%10 == 3:
		last.Status = "failed"
	case step%10 == 5:
		last.Status = "retry"
	}
	var results []api.AckResult
	err = l.timed("HTTP ack", func() (err error) {
		results, err = c.Ack(ctx, acks...)
		return err
	})
	for i, r := range results {
		switch {
		case !r.Success && r.Code != "lease_lost": // a lease can expire on a busy machine
			err = errors.Join(err, fmt.Errorf("ack: %s", r.Error))
		case r.Success && acks[i].Status == "completed":
			var m message
			err = errors.Join(err, json.Unmarshal(batch.Messages[i].Data, &m), group.consumed(m))
		}
	}
	return err
}

func ackOf(m api.LeasedMessage, status string) api.Ack {
	return api.Ack{TransactionID: m.TransactionID, PartitionID: m.PartitionID, LeaseID: m.LeaseID, Group: m.Group, Status: status}
}

// pushItem returns an item of a push. The messages of one step have the same key, and go to one of four partitions.
func pushItem(queue string, step int, m message) []byte {
	return fmt.Appendf(nil, `{"queue":%q,"partition":"p%d","key":"k%d","transactionId":%q,"payload":%s}`, queue, step%4, step, m.id(), m.bytes())
}

// push sends three new messages, and one that an earlier step has stored.
func (l *load) push(group *pending, period time.Duration, size int) {
	var stored []byte
	l.writers.every(period, "push to "+group.group, func(ctx context.Context, i int) error {
		var items [][]byte
		for range 3 {
			items = append(items, pushItem(group.group, i, l.newMessage(size, group)))
		}
		if stored != nil {
			items = append(items, stored)
		}
		stored = items[0]
		return l.timed("push to "+group.group, func() error {
			results, err := l.via(i/3).Push(ctx, items...)
			for n, r := range results {
				if want := []string{"queued", "queued", "queued", "duplicate"}[n]; r.Status != want {
					return fmt.Errorf("item %d is %s, want %s: %s", n, r.Status, want, r.Error)
				}
			}
			return err
		})
	})
}

// timers schedules one timer that fires and one that the next step cancels.
func (l *load) timers(group *pending) {
	l.writers.every(500*time.Millisecond, "timers", func(ctx context.Context, i int) error {
		m := l.newMessage(100, group)
		fires := api.TimerOp{Op: "schedule", Queue: group.group, TimerKey: m.id(), DelayMs: new(int64(i % 10 * 1000)), Data: m.bytes()}
		if i%2 == 0 {
			fires.Key = []byte(m.id())
		}
		return l.timed("schedule timers", func() error {
			_, err := l.via(i).Timers(ctx, fires,
				api.TimerOp{Op: "schedule", Queue: group.group, TimerKey: fmt.Sprint("void-", i), DelayMs: new(time.Hour.Milliseconds()), Data: message{Void: true}.bytes()},
				api.TimerOp{Op: "cancel", Queue: group.group, TimerKey: fmt.Sprint("void-", i-1)})
			return err
		})
	})
}

func (l *load) transactions(group *pending) {
	l.writers.every(time.Second, "HTTP transaction", func(ctx context.Context, i int) error {
		m := l.newMessage(200, group)
		body := fmt.Appendf(nil, `{"operations":[{"type":"push","queue":%q,"transactionId":%q,"payload":%s}],
			"kv":[{"op":"once","ns":"invoices","key":%[2]q,"ttlSeconds":60}]}`, group.group, m.id(), m.bytes())
		return l.timed("HTTP transaction", func() error {
			response, err := l.via(i).Do(ctx, http.MethodPost, "/api/v1/transaction", body)
			var result struct{ Success bool }
			if err == nil && (json.Unmarshal(response, &result) != nil || !result.Success) {
				return fmt.Errorf("rolled back: %s", response)
			}
			return err
		})
	})
}

// keys writes keys that expire, keys that are deleted, and a counter.
func (l *load) keys() {
	l.writers.every(500*time.Millisecond, "keys", func(ctx context.Context, i int) error {
		body := fmt.Appendf(nil, `{"operations":[
			{"op":"put","ns":"sessions-%d","key":"%d","value":%q,"ttlSeconds":60},
			{"op":"put","ns":"carts","key":"%[2]d","value":1,"forever":true},
			{"op":"delete","ns":"carts","key":"%[4]d"},
			{"op":"incr","ns":"counters","key":"steps","forever":true}]}`, i/100, i, padding(200), i-50)
		return l.timed("write keys", func() error {
			_, err := l.via(i).Do(ctx, http.MethodPost, "/api/v1/kv", body)
			return err
		})
	})
}

// passingQueues creates a queue in each step, and deletes an earlier one that still has messages,
// a group, a lease and a dead letter. Each queue is written through one broker and read through another.
func (l *load) passingQueues() {
	const lifetime = 12 // steps; long enough for records to move to objects
	l.writers.every(4*time.Second, "passing queue", func(ctx context.Context, i int) error {
		name := fmt.Sprint("passing-", i)
		options := fmt.Appendf(nil, `{"storage":%q,"ordered":%t}`, storageModes[i%3], i/3%2 == 0)
		if _, err := l.via(i).Configure(ctx, api.ConfigureRequest{Queue: name, Options: options}); err != nil {
			return err
		}
		if _, err := l.via(i).Push(ctx, pushItem(name, 0, l.newMessage(20_000)), pushItem(name, 0, l.newMessage(100)), pushItem(name, 1, l.newMessage(100))); err != nil {
			return err
		}
		if err := deadLetterOne(ctx, l.via(i+1), name, url.Values{"consumerGroup": {name + "-workers"}, "partitions": {"2"}}); err != nil || i < lifetime {
			return err
		}
		_, err := l.via(i/2).DeleteQueue(ctx, fmt.Sprint("passing-", i-lifetime))
		return err
	})
}

// passingHTTPGroups uses each group name once. HTTP groups and dead letters never expire, so they are deleted.
func (l *load) passingHTTPGroups(queue string) {
	l.writers.every(4*time.Second, "passing HTTP group", func(ctx context.Context, i int) error {
		group := fmt.Sprint("passing-http-", i)
		if err := deadLetterOne(ctx, l.via(i), queue, url.Values{"consumerGroup": {group}, "batch": {"5"}, "ordered": {fmt.Sprint(i/2%2 == 0)}}); err != nil {
			return err
		}
		if _, err := l.via(i).DeleteDeadLetters(ctx, url.Values{"queue": {queue}, "consumerGroup": {group}}); err != nil {
			return err
		}
		_, err := l.via(i+1).DeleteGroup(ctx, group, "", url.Values{"force": {"true"}})
		return err
	})
}

// deadLetterOne pops a batch, dead-letters its first message and keeps the lease.
func deadLetterOne(ctx context.Context, c *client.Client, queue string, query url.Values) error {
	query.Set("wait", "true")
	batch, err := c.Pop(ctx, queue, "", query)
	if err != nil {
		return err
	}
	if len(batch.Messages) == 0 {
		return fmt.Errorf("a new group got no message of %s", queue)
	}
	_, err = c.Ack(ctx, ackOf(batch.Messages[0], "dlq"))
	return err
}
