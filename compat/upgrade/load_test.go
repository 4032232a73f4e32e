//go:build long

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
)

// load writes to one broker in numbered rounds. All loads push the same ids to queue
// shared and consume it as one group, so brokers of both versions work on the same rows.
type load struct {
	name   string // of its own topic and Kafka group
	node   node
	client *kgo.Client
	admin  *kadm.Client

	rounds   atomic.Int64 // completed
	stopping atomic.Bool
	done     chan struct{}
	err      error // valid once done is closed
}

func startLoad(t *testing.T, name string, n node) *load {
	t.Helper()
	l := &load{name: name, node: n, client: n.pinned(t), admin: kadm.NewClient(n.kafka(t, kgo.RetryTimeout(timeout))), done: make(chan struct{})}
	_, err := l.admin.CreateTopic(t.Context(), 1, 1, nil, name)
	check(t, err)
	go func() {
		defer close(l.done)
		for l.err == nil && !l.stopping.Load() {
			l.err = l.round(t.Context(), l.rounds.Load())
			l.rounds.Add(1)
		}
	}()
	return l
}

func (l *load) round(ctx context.Context, number int64) (err error) {
	call := func(route, body string) (doc any) {
		if err == nil {
			doc, err = l.node.retry(ctx, route, body)
		}
		return doc
	}
	id := strconv.FormatInt(number, 10)
	call("POST /api/v1/push", pushBody("shared", id))
	if m := at(call("GET /api/v1/pop/queue/shared?batch=1&consumerGroup=workers", ""), "messages", 0); m != nil {
		call("POST /api/v1/transaction", finishBody(m))
	}
	call("POST /api/v1/timers", fmt.Sprintf(`[{"op":"schedule","queue":"fired","timerKey":%q,"data":1,"delayMs":0}]`, l.name+id))

	// The rarer calls, on a short-lived queue.
	queue := l.name + id
	call("POST /api/v1/configure", fmt.Sprintf(`{"queue":%q,"options":{"retryLimit":0}}`, queue))
	call("POST /api/v1/push", pushBody(queue, id))
	m := at(call("GET /api/v1/pop/queue/"+queue+"?wait=true&consumerGroup=g", ""), "messages", 0)
	call("POST /api/v1/ack", ackBody(m, "failed"))
	call("DELETE /api/v1/resources/queues/"+queue, "")

	return errors.Join(err, l.client.ProduceSync(ctx, record(l.name, id, id)).FirstErr(),
		l.admin.CommitAllOffsets(ctx, l.name, kadm.OffsetsList{{Topic: l.name, At: number + 1, LeaderEpoch: -1}}.Offsets()))
}

// finishBody is a transaction that acknowledges a message, copies it to queue finished
// and counts it. The copy has no id, so a second delivery would show.
func finishBody(message any) string {
	return fmt.Sprintf(`{"operations":[{"type":"ack",%s,{"type":"push","queue":"finished","payload":%q}],
		"kv":[{"op":"incr","ns":"app","key":"finished","delta":1,"forever":true}]}`, ackBody(message, "completed")[1:], at(message, "data"))
}

// advance waits for more rounds.
func (l *load) advance(t *testing.T, rounds int64) {
	t.Helper()
	target := l.rounds.Load() + rounds
	poll.Until(t, "progress of "+l.name, func() bool {
		select {
		case <-l.done:
			t.Fatalf("%s: %v", l.name, l.err)
		default:
		}
		return l.rounds.Load() >= target
	})
}

func (l *load) stop(t *testing.T) {
	t.Helper()
	l.stopping.Store(true)
	<-l.done
	check(t, l.err)
}

// verifyLoads checks that every write of the stopped loads took effect once, in order.
func verifyLoads(t *testing.T, n node, loads ...*load) {
	t.Helper()
	var most, total int64
	for _, l := range loads {
		rounds := l.rounds.Load()
		most, total = max(most, rounds), total+rounds
		equal(t, l.name, n.consume(t, l.name, `"%s"`), quotedNumbers(rounds))
		offsets, err := kadm.NewClient(n.kafka(t)).FetchOffsets(t.Context(), l.name)
		check(t, err)
		equal(t, "committed offset of "+l.name, offsets[l.name][0].At, fmt.Sprint(rounds))
	}
	poll.Until(t, "the workers to finish", func() bool {
		if m := at(n.call(t, "GET /api/v1/pop/queue/shared?batch=1&consumerGroup=workers", ""), "messages", 0); m != nil {
			n.call(t, "POST /api/v1/transaction", finishBody(m))
		}
		return at(n.call(t, "GET /api/v1/kv/app/finished", ""), "value") == float64(most)
	})
	equal(t, "shared", n.consume(t, "shared", "%s"), quotedNumbers(most))
	equal(t, "finished", n.consume(t, "finished", "%s"), quotedNumbers(most))
	poll.Until(t, "the timers to fire", func() bool { return at(n.call(t, "GET /api/v1/timers/fired", ""), "rows", 0) == nil })
	equal(t, "timers fired", len(n.consume(t, "fired", "%o")), fmt.Sprint(total))
}

func quotedNumbers(n int64) string {
	numbers := make([]string, n)
	for i := range numbers {
		numbers[i] = strconv.Itoa(i)
	}
	return fmt.Sprintf("%q", numbers)
}
