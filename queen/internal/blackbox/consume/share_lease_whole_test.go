package consume_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/storetest"
)

// wholeLeases is a broker whose unordered pops take the path of queues with many partitions.
type wholeLeases struct {
	enginetest.StoredLog
	calls atomic.Int64 // of LeaseWhole
	lose  atomic.Bool  // the response of the next one
}

func openWholeLeases(t *testing.T, partitions ...string) *wholeLeases {
	l := &wholeLeases{}
	db := storetest.Intercept(t, storetest.Isolated(t), func(request []byte) bool {
		// The call's last parameters are the limit on locks and the lease time.
		if !bytes.Contains(request, append(binary.BigEndian.AppendUint32(nil, store.AckedMax), 0, 0, 0, 8)) {
			return true
		}
		l.calls.Add(1)
		return !l.lose.CompareAndSwap(true, false)
	})
	l.StoredLog = enginetest.OpenStoredLog(t, db)
	l.Shares.SetWholeFrom(0)
	l.push("1", partitions...)
	return l
}

func (l *wholeLeases) push(id string, partitions ...string) {
	for _, name := range partitions {
		l.Must(l.Push(l.T.Context(), []queen.Message{enginetest.Msg("q", name, id, "1")})[0].Err)
	}
}

// pop returns the batches, and each message's partition, id and delivery count.
func (l *wholeLeases) pop(batch int) (got []queen.Popped, messages []string) {
	l.T.Helper()
	got, err := l.Pop(l.T.Context(), queen.PopRequest{Queue: "q", Group: "g", Ordered: new(false), Batch: batch, Partitions: 256})
	l.Must(err)
	for _, p := range got {
		for _, m := range p.Messages {
			messages = append(messages, fmt.Sprintf("%s%s/%d", p.Partition, m.TransactionID, m.DeliveryCount))
		}
	}
	slices.Sort(messages)
	return got, messages
}

func (l *wholeLeases) wantPop(batch int, want string) []queen.Popped {
	l.T.Helper()
	got, messages := l.pop(batch)
	l.Want(messages, want)
	return got
}

//tier:gate
func TestOneCallLeasesManySmallPartitions(t *testing.T) {
	t.Parallel()
	l := openWholeLeases(t, "a", "b", "c", "d", "e")
	l.push("2", "b")
	first := l.wantPop(5, "[a1/1 b1/1 b2/1 c1/1 d1/1]")
	l.Want([]any{l.calls.Load(), l.Count(`share_partitions`)}, []int{1, 4})
	l.push("2", "a") // beside a message that is still leased
	second := l.wantPop(100, "[a2/1 e1/1]")
	l.wantPop(100, "[]")

	// A lease that was not sent does not count, and one that has expired does.
	l.Delivery.Release(t.Context(), second[0].LeaseID)
	second = l.wantPop(100, "[a2/1 e1/1]")
	enginetest.Query[int](t, l.DB, enginetest.ExpireSQL, second[0].LeaseID.String())
	for _, p := range second {
		l.Delivery.LeaseEnded("g", p.PartitionID, store.Acked{Unordered: true})
	}
	second = l.wantPop(100, "[a2/2 e1/2]")

	var acks []queen.Ack
	for _, p := range append(first, second...) {
		for _, m := range p.Messages {
			acks = append(acks, queen.Ack{TransactionID: m.TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: "g", Status: queen.AckCompleted})
		}
	}
	acks[0].Status = queen.AckDead
	for _, result := range l.Ack(t.Context(), acks) {
		l.Must(result.Err)
	}
	l.Want([]any{enginetest.DepthOf(t, l.Broker, "q", new("g")), l.Count(`share_ranges`), l.Count(`dead_letters`)}, []any{" a=0 b=0 c=0 d=0 e=0", 0, 1})
}

//tier:gate
func TestLostResponseOfThatCallCountsNoDelivery(t *testing.T) {
	t.Parallel()
	l := openWholeLeases(t, "a", "b")
	l.lose.Store(true)
	got := l.wantPop(100, "[a1/1 b1/1]")
	l.Want(l.lose.Load(), false)
	// The undo may arrive again, late, so the messages must have another lease.
	lost := enginetest.Query[string](t, l.DB, `SELECT min(id::text) FROM leases WHERE id <> $1`, got[0].LeaseID)
	l.Exec(`SELECT unordered_release_2($1, NULL)`, lost)
	l.Want(l.Count(`share_ranges WHERE state = 'acquired'`), 2)
}

//tier:gate
func TestPopDoesNotSpinOnALockedPartition(t *testing.T) {
	t.Parallel()
	l := openWholeLeases(t, "a", "b")
	l.wantPop(100, "[a1/1 b1/1]")
	l.push("2", "a", "b")
	tx, err := l.Pool.Begin(t.Context())
	l.Must(err)
	l.Must(enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM share_partitions ORDER BY partition_id LIMIT 1 FOR UPDATE`)))
	l.wantPop(100, "[b2/1]")

	popped := make(chan []queen.Popped)
	go func() {
		got, err := l.Pop(t.Context(), queen.PopRequest{Queue: "q", Group: "g", Wait: time.Hour})
		if err != nil {
			t.Error(err)
		}
		popped <- got
	}()
	poll.Until(t, "the pop waits for the lock", func() bool {
		return l.Count(`pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) > 0
	})
	l.Must(tx.Rollback(t.Context()))
	l.Want(len(<-popped), 1)
}
