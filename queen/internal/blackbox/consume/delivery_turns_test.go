//go:build long

package consume_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// pushToOrders writes n messages to each of the partitions from first to last.
func pushToOrders(t *testing.T, e *enginetest.Broker, queue string, first, last, n int, value string) {
	t.Helper()
	var msgs []queentype.Message
	for order := first; order <= last; order++ {
		for range n {
			msgs = append(msgs, enginetest.Msg(queue, fmt.Sprint("order-", order), "", value))
		}
	}
	for _, got := range e.Push(t.Context(), msgs) {
		if got.Err != nil {
			t.Fatal(got.Err)
		}
	}
}

// popAndAck returns the names of the partitions that a pop has served.
func popAndAck(t *testing.T, e *enginetest.Broker, r queentype.PopRequest, status queentype.AckStatus) (served []string) {
	t.Helper()
	got, err := e.Pop(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	for _, batch := range got {
		served = append(served, batch.Queue+"/"+batch.Partition)
		if !r.AutoAck {
			enginetest.AckAll(t, e, batch, status)
		}
	}
	return served
}

// forEachHTTPKind runs a test for an ordered and an unordered group.
func forEachHTTPKind(t *testing.T, test func(t *testing.T, r queentype.PopRequest)) {
	t.Parallel()
	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprint("ordered=", ordered), func(t *testing.T) {
			t.Parallel()
			test(t, queentype.PopRequest{Queue: "q", Group: "turns", Ordered: &ordered, Batch: 1, Lease: time.Hour})
		})
	}
}

// Each of the limits of a pop could be used up by the partition with the lowest id.
func TestBusyOrderDelaysNoOther(t *testing.T) {
	forEachHTTPKind(t, func(t *testing.T, r queentype.PopRequest) {
		e := enginetest.Open(t, storetest.Isolated(t))
		for _, c := range []struct {
			queue           string
			batch, maxBytes int
			value           string
		}{
			{"one-message", 1, 0, "1"},
			{"full-batch", 20, 0, "1"},
			{"bytes", 200, 1000, `"` + strings.Repeat("x", 2000) + `"`},
		} {
			pushToOrders(t, e, c.queue, 0, 0, 20, c.value)
			pushToOrders(t, e, c.queue, 1, 10, 20, c.value)
			r.Queue, r.Batch, r.MaxBytes, r.Partitions = c.queue, c.batch, c.maxBytes, 256
			served := map[string]bool{}
			for pops := 0; len(served) < 11; pops++ {
				for _, order := range popAndAck(t, e, r, queentype.AckRetry) {
					if served[order] {
						t.Fatalf("%s was served twice, and only %d of 11 orders once", order, len(served))
					}
					served[order] = true
				}
				if pops == 11 {
					t.Fatalf("%s: 11 pops served only %v", c.queue, served)
				}
			}
		}
	})
}

// A broker drops a set that nobody has used for a minute, and has none after a restart.
func TestTurnsSurviveTheLossOfTheReadySet(t *testing.T) {
	forEachHTTPKind(t, func(t *testing.T, r queentype.PopRequest) {
		e := enginetest.Open(t, storetest.Isolated(t))
		r.Queue, r.Namespace = "", "n"
		for _, queue := range []string{"q", "r"} {
			if _, err := e.Configure(t.Context(), queue, queentype.OptionsPatch{Namespace: &r.Namespace}); err != nil {
				t.Fatal(err)
			}
			pushToOrders(t, e, queue, 0, 1, 1, "1")
		}
		var served []string
		for range 8 {
			served = append(served, popAndAck(t, e, r, queentype.AckRetry)...)
			e.ReadySet.DropUnused()
		}
		if got, want := fmt.Sprint(served), "[q/order-0 q/order-1 r/order-0 r/order-1 q/order-0 q/order-1 r/order-0 r/order-1]"; got != want {
			t.Errorf("served %s, want %s", got, want)
		}
	})
}

func TestOrdersFinishedElsewhereCostFewCalls(t *testing.T) {
	forEachHTTPKind(t, func(t *testing.T, r queentype.PopRequest) {
		const orders = 600
		db := storetest.Isolated(t)
		var calls atomic.Int64
		a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
			if bytes.Contains(request, []byte(r.Group)) {
				calls.Add(1)
			}
			return true
		}))
		r.AutoAck = true
		pushToOrders(t, a, "q", 0, orders, 1, "1")
		popAndAck(t, b, r, "") // b now has the others in its ready set
		many := r
		many.Batch, many.Partitions = 256, 256
		for len(popAndAck(t, a, many, "")) > 0 {
		}
		pushToOrders(t, a, "q", orders+1, orders+1, 1, "1")
		calls.Store(0)
		if got, want := fmt.Sprint(popAndAck(t, b, r, "")), fmt.Sprintf("[q/order-%d]", orders+1); got != want || calls.Load() >= 100 {
			t.Errorf("popped %s with %d SQL calls, want %s with under 100", got, calls.Load(), want)
		}
	})
}

// The worker never waits and never leaves a partition ready, so only its leases show that the set is in use.
func TestWorkerThatCarriesAcksGetsAnotherBrokersOrder(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	r := queentype.PopRequest{Queue: "q", Group: "g", Batch: 1, Lease: time.Hour}
	pushToOrders(t, b, "q", 0, 0, 3, "1")
	got := enginetest.PopBatch(t, b, r)
	pushToOrders(t, a, "q", 1, 1, 1, "1")
	for stuck := time.Now().Add(time.Minute); got.Partition == "order-0"; got = enginetest.PopBatch(t, b, r) {
		if time.Now().After(stuck) {
			t.Fatal("only the first order is served")
		}
		pushToOrders(t, b, "q", 0, 0, 1, "1")
		r.Acks = &queentype.PopAcks{Acks: []queentype.Ack{
			{TransactionID: got.Messages[0].TransactionID, PartitionID: got.PartitionID, LeaseID: got.LeaseID, Group: "g", Status: queentype.AckCompleted},
		}}
	}
	if got.Partition != "order-1" {
		t.Errorf("popped %+v", got)
	}
}
