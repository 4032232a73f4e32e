//go:build release

package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

// A topic created by a Kafka client has no dedup window. The same record sent a thousand times
// becomes a thousand messages with distinct ids.
func TestKafkaTopicsStoreEveryRecord(t *testing.T) {
	t.Parallel()
	p := harness.Shared(t)
	for how, create := range map[string]bool{"by CreateTopics": true, "by auto-create": false} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			ctx := harness.Within(t, time.Minute)
			topic := fmt.Sprintf("shape-%t", create)
			cl := harness.Kafka(t, p, kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation())
			if create {
				if _, err := kadm.NewClient(cl).CreateTopic(ctx, 1, 1, nil, topic); err != nil {
					t.Fatal(err)
				}
			}
			const n = 1000
			var rs []*kgo.Record
			for range n {
				rs = append(rs, &kgo.Record{Key: []byte("k"), Value: []byte(`{"same":true}`), Headers: []kgo.RecordHeader{
					{Key: "transactionId", Value: []byte("one")}, {Key: "queen-transaction-id", Value: []byte("one")},
				}})
			}
			if err := cl.ProduceSync(ctx, rs...).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if q := harness.DescribeQueue(ctx, t, p, topic); q.DedupWindowSeconds != 0 {
				t.Errorf("window of %d seconds, want 0", q.DedupWindowSeconds)
			}
			ids := make(map[string]bool)
			var last harness.Popped
			for len(ids) < n {
				ms := harness.Pop(ctx, t, p, "/api/v1/pop/queue/"+topic+"?batch=1000&consumerGroup=g&autoAck=true")
				if len(ms) == 0 {
					t.Fatalf("%d of %d messages came", len(ids), n)
				}
				for _, m := range ms {
					if m.TransactionID != m.ID || ids[m.ID] {
						t.Fatalf("offset %d: transaction id %s, message id %s, seen before: %t", m.Offset, m.TransactionID, m.ID, ids[m.ID])
					}
					ids[m.ID] = true
					last = m
				}
			}
			if ms := harness.Pop(ctx, t, p, "/api/v1/pop/queue/"+topic+"?consumerGroup=g"); len(ms) > 0 {
				t.Errorf("a message beyond the %d: offset %d", n, ms[0].Offset)
			}
			leased := harness.Pop(ctx, t, p, "/api/v1/pop/queue/"+topic+"?batch=10&consumerGroup=other")
			if len(leased) != 10 {
				t.Fatalf("another group got %d messages, want 10", len(leased))
			}
			for _, m := range leased {
				var acks []struct {
					Success bool   `json:"success"`
					Error   string `json:"error"`
				}
				harness.Call(ctx, t, p, "POST", "/api/v1/ack", map[string]any{
					"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID,
					"consumerGroup": "other", "status": "completed",
				}, &acks, http.StatusOK)
				if len(acks) != 1 || !acks[0].Success {
					t.Fatalf("ack of %s: %+v", m.TransactionID, acks)
				}
			}
			next := harness.Pop(ctx, t, p, "/api/v1/pop/queue/"+topic+"?batch=1&consumerGroup=other")
			if len(next) != 1 || next[0].Offset != 10 {
				t.Errorf("after ten acks: %+v, want offset 10", next)
			}
			if last.Offset != n-1 {
				t.Errorf("last offset %d, want %d", last.Offset, n-1)
			}
			// An id that a caller gives is deduplicated, because nobody has set the window to 0.
			first := harness.Push(ctx, t, p, harness.Item{Queue: topic, Payload: 1, TransactionID: "x"})[0]
			again := harness.Push(ctx, t, p, harness.Item{Queue: topic, Payload: 1, TransactionID: "x"})[0]
			if first.Status != "queued" || again.Status != "duplicate" || again.Offset != first.Offset {
				t.Errorf("two pushes of one id: %+v, %+v", first, again)
			}
		})
	}
}

// A queue created over HTTP keeps its dedup window when Kafka clients produce to it.
func TestHTTPQueuesKeepTheirWindow(t *testing.T) {
	t.Parallel()
	p, ctx := harness.Shared(t), harness.Within(t, time.Minute)
	const name = "kept-window"
	first := harness.Push(ctx, t, p, harness.Item{Queue: name, Payload: "a", TransactionID: "id-1"})[0]
	if first.Status != "queued" || first.Offset != 0 {
		t.Fatalf("first push: %+v", first)
	}
	cl := harness.Kafka(t, p, kgo.DefaultProduceTopic(name))
	const n = 1000
	var rs []*kgo.Record
	for range n {
		rs = append(rs, kgo.StringRecord("same"))
	}
	if err := cl.ProduceSync(ctx, rs...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	again := harness.Push(ctx, t, p, harness.Item{Queue: name, Payload: "b", TransactionID: "id-1"})[0]
	if again.Status != "duplicate" || again.MessageID != first.MessageID || again.Offset != 0 {
		t.Errorf("second push: %+v, want a duplicate of %+v", again, first)
	}
	if q := harness.DescribeQueue(ctx, t, p, name); q.DedupWindowSeconds != 3600 {
		t.Errorf("window of %d seconds, want 3600", q.DedupWindowSeconds)
	}
	got := harness.ReadAll(ctx, t, p, name, n+1)
	for i, r := range got {
		if r.Offset != int64(i) {
			t.Fatalf("offset %d where %d is due", r.Offset, i)
		}
	}
	if string(got[0].Value) != `"a"` || string(got[n].Value) != "same" {
		t.Errorf("values %q … %q", got[0].Value, got[n].Value)
	}
	minted := harness.Push(ctx, t, p, harness.Item{Queue: name, Payload: nil})[0]
	if minted.Status != "queued" || minted.TransactionID != minted.MessageID {
		t.Errorf("a push without an id: %+v, want its message id as transaction id", minted)
	}
}

// Concurrent HTTP and Kafka writes go to one log, and readers of both protocols see the same order.
func TestBothListenersShareOneLog(t *testing.T) {
	t.Parallel()
	p, ctx := harness.Shared(t), harness.Within(t, time.Minute)
	const name, n = "mixed", 500
	harness.Push(ctx, t, p, harness.Item{Queue: name, Payload: "first"})
	done := make(chan error, 1)
	go func() {
		cl := harness.Kafka(t, p, kgo.DefaultProduceTopic(name), kgo.ProducerLinger(0))
		for i := range n {
			if err := cl.ProduceSync(ctx, &kgo.Record{Value: fmt.Appendf(nil, `"kafka %d"`, i)}).FirstErr(); err != nil {
				done <- err
				return
			}
		}
		done <- nil
	}()
	for i := range n {
		harness.Push(ctx, t, p, harness.Item{Queue: name, Payload: fmt.Sprintf("http %d", i), TransactionID: fmt.Sprintf("id %d", i)})
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	overKafka := harness.ReadAll(ctx, t, p, name, 2*n+1)
	next := map[string]int{}
	for i, r := range overKafka {
		if r.Offset != int64(i) {
			t.Fatalf("offset %d where %d is due", r.Offset, i)
		}
		var listener string
		var k int
		if _, err := fmt.Sscanf(string(r.Value), `"%5s%d"`, &listener, &k); err != nil {
			continue // the initial message
		}
		if k != next[listener] {
			t.Fatalf("%s at %d, where %d of its listener is due", r.Value, i, next[listener])
		}
		next[listener]++
	}
	var overHTTP []harness.Popped
	for len(overHTTP) < 2*n+1 {
		ms := harness.Pop(ctx, t, p, "/api/v1/pop/queue/"+name+"?batch=1000&consumerGroup=g&autoAck=true")
		if len(ms) == 0 {
			t.Fatalf("%d of %d messages came over HTTP", len(overHTTP), 2*n+1)
		}
		overHTTP = append(overHTTP, ms...)
	}
	for i, m := range overHTTP {
		if m.Offset != int64(i) || string(m.Data) != string(overKafka[i].Value) {
			t.Fatalf("message %d: %s at %d over HTTP, %s over Kafka", i, m.Data, m.Offset, overKafka[i].Value)
		}
	}
}
