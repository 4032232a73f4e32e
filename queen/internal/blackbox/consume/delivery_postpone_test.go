//go:build long

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// counted is a group whose pops are described as id:deliveryCount/expiredLeases.
type counted struct {
	*testing.T
	e     *enginetest.Broker
	queue string
	last  queentype.Popped
}

// forEachKind runs a test for an ordered and an unordered group, on the messages a, b and c.
func forEachKind(t *testing.T, maxDeliveries int, test func(*counted)) {
	e := enginetest.Open(t, storetest.Isolated(t))
	for name, ordered := range map[string]bool{"ordered": true, "unordered": false} {
		t.Run(name, func(t *testing.T) {
			if _, err := e.Configure(t.Context(), name, queentype.OptionsPatch{Order: new(queentype.OrderOf(!ordered, false)), MaxDeliveries: &maxDeliveries, RetryDelayMs: new(int64(0))}); err != nil {
				t.Fatal(err)
			}
			for _, id := range []string{"a", "b", "c"} {
				enginetest.PushOne(t, e, name, id)
			}
			test(&counted{T: t, e: e, queue: name})
		})
	}
}

func (c *counted) pop(want string) {
	c.Helper()
	c.last = enginetest.PopBatch(c.T, c.e, queentype.PopRequest{Queue: c.queue, Batch: 3, Lease: time.Hour, Wait: time.Minute})
	got := ""
	for _, m := range c.last.Messages {
		got += fmt.Sprintf(" %s:%d/%d", m.TransactionID, m.DeliveryCount, m.ExpiredLeases)
	}
	if got != " "+want {
		c.Fatalf("popped%s, want %s", got, want)
	}
}

func (c *counted) send(delay *time.Duration, statuses ...queentype.AckStatus) []queentype.Acked {
	acks := make([]queentype.Ack, len(statuses))
	for i, status := range statuses {
		acks[i] = queentype.Ack{TransactionID: c.last.Messages[i].TransactionID, PartitionID: c.last.PartitionID, LeaseID: c.last.LeaseID, Status: status, Delay: delay}
	}
	return c.e.Ack(c.Context(), acks)
}

func (c *counted) ack(delay *time.Duration, statuses ...queentype.AckStatus) {
	c.Helper()
	for _, a := range c.send(delay, statuses...) {
		if a.Err != nil || a.Dead {
			c.Fatalf("%v: %+v", statuses, a)
		}
	}
}

func (c *counted) expire() { enginetest.ExpireLease(c.T, c.e, c.last) }

func TestPostponedDeliveriesDoNotCount(t *testing.T) {
	t.Parallel()
	const failed, retry, postpone, completed = queentype.AckFailed, queentype.AckRetry, queentype.AckPostpone, queentype.AckCompleted
	t.Run("each message of a batch has its own count", func(t *testing.T) {
		t.Parallel()
		forEachKind(t, 0, func(c *counted) {
			c.pop("a:1/0 b:1/0 c:1/0")
			c.ack(nil, failed, postpone, postpone)
			c.pop("a:2/0 b:1/0 c:1/0")
			c.ack(nil, postpone, postpone, retry)
			c.send(nil, postpone, postpone, retry) // a resent ack gives nothing back
			c.pop("a:2/0 b:1/0 c:2/0")
			c.e.Release(c.Context(), c.last.LeaseID)
			c.pop("a:2/0 b:1/0 c:2/0")
			c.ack(nil, completed, retry, postpone)
			c.pop("b:2/0 c:2/0")
		})
	})
	t.Run("a last delivery", func(t *testing.T) {
		t.Parallel()
		forEachKind(t, 1, func(c *counted) {
			for range 30 {
				c.pop("a:1/0")
				c.ack(nil, postpone)
			}
			c.pop("a:1/0")
			if got := c.send(nil, failed); !got[0].Dead {
				c.Errorf("a failed last delivery: %+v, want a dead letter", got[0])
			}
		})
	})
}

func TestPopsCountTheLeasesThatExpiredInARow(t *testing.T) {
	t.Parallel()
	const retry, postpone = queentype.AckRetry, queentype.AckPostpone
	forEachKind(t, 0, func(c *counted) {
		c.pop("a:1/0 b:1/0 c:1/0")
		c.expire()
		c.pop("a:2/1 b:2/1 c:2/1")
		c.expire()
		c.pop("a:3/2 b:3/2 c:3/2")
		c.ack(nil, postpone, postpone, postpone)
		c.pop("a:3/2 b:3/2 c:3/2")
		c.ack(nil, retry, retry, retry)
		c.pop("a:4/0 b:4/0 c:4/0")
		c.expire()
		c.pop("a:5/1 b:5/1 c:5/1")
		c.ack(new(time.Millisecond), postpone)
		c.last.Messages = c.last.Messages[1:]
		c.ack(nil, queentype.AckCompleted, queentype.AckCompleted)
		c.pop("a:5/0")
		c.expire()
		if _, err := c.e.Seek(c.Context(), "", c.queue, "", queentype.SeekTo{Start: true}); err != nil {
			c.Fatal(err)
		}
		c.pop("a:1/0 b:1/0 c:1/0")
	})
}
