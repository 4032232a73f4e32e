//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// worker consumes queue "q" as group "g".
type worker struct {
	t      *testing.T
	engine *enginetest.Broker
	peer   *enginetest.Broker // a second broker, which has not seen the pops
	exec   func(sql string)
}

// newWorker configures the queue without deduplication and pushes one message per letter of ids.
func newWorker(t *testing.T, options queentype.OptionsPatch, ids string) worker {
	t.Helper()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	w := worker{t: t, engine: enginetest.Open(t, db), peer: enginetest.Open(t, storetest.Open(t, db))}
	w.exec = func(sql string) {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	w.configure(options)
	w.push(ids)
	return w
}

// crash expires every lease.
func (w worker) crash() {
	storetest.NewClock(w.t, w.engine.DB).Advance(time.Hour)
}

func option[T any](v T) *T { return &v }

func (w worker) configure(options queentype.OptionsPatch) {
	w.t.Helper()
	options.DedupWindowSeconds = option(0)
	if options.RetryDelayMs == nil && options.RetryBackoff == nil {
		options.RetryDelayMs = new(int64(0))
	}
	if _, err := w.engine.Configure(w.t.Context(), "q", options); err != nil {
		w.t.Fatal(err)
	}
}

func (w worker) push(ids string) {
	w.t.Helper()
	for _, id := range []byte(ids) {
		m := queentype.Message{Queue: "q", ID: []byte{id}, Value: []byte("1")}
		if err := w.engine.Push(w.t.Context(), []queentype.Message{m})[0].Err; err != nil {
			w.t.Fatal(err)
		}
	}
}

// pop checks the ids and delivery counts of the next pop, written as "A2 B1".
func (w worker) pop(batch int, want string) (last queentype.Popped) {
	w.t.Helper()
	batches, err := w.engine.Pop(w.t.Context(), queentype.PopRequest{Queue: "q", Group: "g", Batch: batch, Partitions: 9})
	var got []string
	for _, last = range batches {
		for _, m := range last.Messages {
			got = append(got, fmt.Sprintf("%s%d", m.TransactionID, m.DeliveryCount))
		}
	}
	if err != nil || strings.Join(got, " ") != want {
		w.t.Fatalf("popped %v, %v; want [%s]", got, err, want)
	}
	return last
}

func acksFor(p queentype.Popped, ids string, status queentype.AckStatus) (acks []queentype.Ack) {
	for _, id := range []byte(ids) {
		acks = append(acks, queentype.Ack{
			TransactionID: []byte{id}, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: "g", Status: status, Reason: "reported",
		})
	}
	return acks
}

func (w worker) send(e *enginetest.Broker, want error, acks ...queentype.Ack) {
	w.t.Helper()
	for i, a := range e.Ack(w.t.Context(), acks) {
		if !errors.Is(a.Err, want) {
			w.t.Fatalf("ack %s as %s: %v, want %v", acks[i].TransactionID, acks[i].Status, a.Err, want)
		}
	}
}

func (w worker) ack(p queentype.Popped, ids string, status queentype.AckStatus) {
	w.t.Helper()
	w.send(w.engine, nil, acksFor(p, ids, status)...)
}

func (w worker) wantDeadLetters(want string) {
	w.t.Helper()
	letters, _, err := w.engine.DeadLetters(w.t.Context(), queentype.DeadQuery{Queue: "q"})
	got := ""
	for _, l := range letters {
		got += fmt.Sprintf("%s: %s", l.Message.TransactionID, l.Reason)
	}
	if err != nil || got != want {
		w.t.Fatalf("dead letters %q, %v; want %q", got, err, want)
	}
}

func TestAcksHaveTheSameEffectHoweverTheyAreSent(t *testing.T) {
	t.Parallel()
	inTransaction := func(w worker, acks ...queentype.Ack) {
		var tx queentype.Transaction
		for i := range acks {
			tx.Operations = append(tx.Operations, queentype.Operation{Ack: &acks[i]})
		}
		if got, err := w.engine.Transact(w.t.Context(), tx); err != nil || got.Err != nil {
			w.t.Fatal(err, got.Err)
		}
	}
	for name, send := range map[string]func(worker, ...queentype.Ack){
		"batch":       func(w worker, acks ...queentype.Ack) { w.send(w.engine, nil, acks...) },
		"transaction": inTransaction,
		"one transaction each": func(w worker, acks ...queentype.Ack) {
			for _, a := range acks {
				inTransaction(w, a)
			}
		},
		"singly, the last at another broker": func(w worker, acks ...queentype.Ack) {
			for _, a := range acks[:len(acks)-1] {
				w.send(w.engine, nil, a)
			}
			w.send(w.peer, nil, acks[len(acks)-1])
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorker(t, queentype.OptionsPatch{}, "AAB")
			send(w, acksFor(w.pop(2, "A1"), "A", queentype.AckCompleted)...)
			send(w, acksFor(w.pop(9, "A1 B1"), "AB", queentype.AckCompleted)...)

			w.push("ABCDEFGHIJ")
			first := w.pop(10, "A1 B1 C1 D1 E1 F1 G1 H1 I1 J1")
			acks := acksFor(first, "ABCDEFGHIJ", queentype.AckCompleted)
			acks[1].Status = queentype.AckFailed
			send(w, acks...)
			again := w.pop(10, "B2")
			if got, want := again.Messages[0].Offset, first.Messages[1].Offset; got != want {
				t.Fatalf("offset %d was redelivered, but %d failed", got, want)
			}
			send(w, acksFor(again, "B", queentype.AckCompleted)...)

			w.configure(queentype.OptionsPatch{CumulativeAck: option(true)})
			w.push("ABCDEFG")
			send(w, acksFor(w.pop(3, "A1 B1 C1"), "C", queentype.AckCompleted)...)
			acks = acksFor(w.pop(9, "D1 E1 F1 G1"), "EF", queentype.AckCompleted)
			acks[0].Status = queentype.AckFailed
			send(w, acks...)
			w.pop(9, "E2 G1")
		})
	}
}

func TestOnlyTheDeadLetteredMessageIsReportedDead(t *testing.T) {
	t.Parallel()
	w := newWorker(t, queentype.OptionsPatch{}, "AB")
	acks := acksFor(w.pop(2, "A1 B1"), "AB", queentype.AckCompleted)
	acks[1].Status, acks[1].Reason = queentype.AckDead, "a\x00b\xff" // PostgreSQL refuses these bytes in a text
	if got := w.engine.Ack(t.Context(), acks); got[0].Dead || !got[1].Dead || got[1].Err != nil {
		t.Errorf("%+v, want only the second dead", got)
	}
}

func TestCumulativeBatchEndsBeforeARepeatedID(t *testing.T) {
	t.Parallel()
	w := newWorker(t, queentype.OptionsPatch{CumulativeAck: option(true)}, "ABAC")
	w.ack(w.pop(9, "A1 B1"), "B", queentype.AckCompleted)
	w.pop(9, "A1 C1")
}

func TestAckAfterAFailureIsRefusedOnceTheMessageIsLeasedAgain(t *testing.T) {
	t.Parallel()
	w := newWorker(t, queentype.OptionsPatch{}, "ABCD")
	first := w.pop(9, "A1 B1 C1 D1")
	w.ack(first, "A", queentype.AckFailed)
	w.send(w.engine, queentype.ErrLeaseLost, acksFor(first, "A", queentype.AckFailed)...)
	second := w.pop(2, "A2 B1")
	w.send(w.engine, queentype.ErrLeaseLost, acksFor(first, "B", queentype.AckCompleted)...)
	w.ack(first, "C", queentype.AckCompleted)
	w.ack(first, "D", queentype.AckFailed)
	w.pop(9, "") // the second lease is still live
	w.ack(second, "AB", queentype.AckCompleted)
	w.pop(9, "D2")
}

func TestMaxDeliveriesDeadLettersOnlyTheMessageThatCrashesWorkers(t *testing.T) {
	t.Parallel()
	w := newWorker(t, queentype.OptionsPatch{MaxDeliveries: option(3)}, "ABC")
	w.pop(9, "A1 B1 C1")
	w.crash()
	w.engine.Release(t.Context(), w.pop(9, "A2 B2 C2").LeaseID) // never reached a worker
	w.pop(9, "A2 B2 C2")
	w.crash()
	w.push("DE")
	w.ack(w.pop(9, "A3"), "A", queentype.AckCompleted)
	w.engine.Release(t.Context(), w.pop(9, "B3").LeaseID)
	w.pop(9, "B3")
	w.crash()
	w.ack(w.pop(9, "C3"), "C", queentype.AckCompleted)
	w.pop(9, "D1 E1")
	w.wantDeadLetters("B: not completed after 3 deliveries (maxDeliveries is 3); last error: its lease expired")
}

func TestMaxDeliveriesSetOnABlockedQueueSparesNeighbours(t *testing.T) {
	t.Parallel()
	w := newWorker(t, queentype.OptionsPatch{}, "AB")
	w.pop(9, "A1 B1")
	w.crash()
	w.pop(9, "A2 B2")
	w.crash()
	w.configure(queentype.OptionsPatch{MaxDeliveries: option(2)})
	w.ack(w.pop(9, "A3"), "A", queentype.AckCompleted)
	w.ack(w.pop(9, "B3"), "B", queentype.AckFailed)
	w.wantDeadLetters("B: reported")
}

func TestUnreadableLastDeliveryIsKeptAndBlocksNoOtherPartition(t *testing.T) {
	t.Parallel()
	w := newWorker(t, queentype.OptionsPatch{MaxDeliveries: option(2)}, "A")
	w.pop(9, "A1")
	w.crash()
	w.exec(`UPDATE log_segments SET header = set_byte(header, 0, get_byte(header, 0) # 128)`)
	if err := w.engine.Push(t.Context(), []queentype.Message{{Queue: "q", Partition: "other", ID: []byte("B"), Value: []byte("1")}})[0].Err; err != nil {
		t.Fatal(err)
	}
	w.engine = w.peer // discovers both partitions at once
	w.pop(9, "B1")
	w.exec(`UPDATE log_segments SET header = set_byte(header, 0, get_byte(header, 0) & 127)`)
	w.pop(9, "A2")
}

func TestExhaustedMessageIsSkippedOnlyIfBothDeadLetterOptionsAreOff(t *testing.T) {
	t.Parallel()
	options := queentype.OptionsPatch{RetryLimit: option(0), MaxDeliveries: option(1), DLQDisabled: option(true), DLQAfterRetriesDisabled: option(true)}
	w := newWorker(t, options, "ABCDE")
	w.ack(w.pop(1, "A1"), "A", queentype.AckFailed)
	w.pop(1, "B1")
	w.crash()
	w.ack(w.pop(1, "C1"), "C", queentype.AckDead)
	w.wantDeadLetters("C: reported")
	for i, id := range []string{"D", "E"} {
		options.DLQDisabled, options.DLQAfterRetriesDisabled = option(i == 0), option(i == 1)
		w.configure(options)
		if got := w.engine.Ack(t.Context(), acksFor(w.pop(1, id+"1"), id, queentype.AckFailed)); !got[0].Dead {
			t.Errorf("%s with one option on: %+v, want a dead letter", id, got)
		}
	}
}
