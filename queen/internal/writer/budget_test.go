package writer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"queenmq/queen/queentype"
)

func TestBudgetIsFIFOAndCancellable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testBudget)
}

func testBudget(t *testing.T) {
	b := newBudget(10)
	if err := b.acquire(t.Context(), 8); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	gaveUp := make(chan error)
	go func() { gaveUp <- b.acquire(ctx, 5) }()
	second := make(chan error, 1)
	synctest.Wait()
	go func() { second <- b.acquire(t.Context(), 2) }()
	synctest.Wait()
	if err := b.acquire(t.Context(), 0); err != nil { // a transaction of acks needs no bytes
		t.Fatal(err)
	}
	cancel()
	if err := <-gaveUp; !errors.Is(err, queentype.ErrOverloaded) {
		t.Fatalf("%v, want overloaded", err)
	}
	if err := <-second; err != nil { // it fitted, but was queued behind the first
		t.Fatal(err)
	}
	b.release(8)
	b.release(2)
	if err := b.acquire(t.Context(), 1000); err != nil { // larger than the limit
		t.Fatal(err)
	}
	b.resize(1000, 500)
	if b.acquire(ctx, 1) == nil {
		t.Fatal("a request was admitted during an oversized reservation")
	}
	b.resize(500, 4)
	if err := b.acquire(ctx, 6); err != nil {
		t.Fatalf("a request that fits, with an ended context: %v", err)
	}
}

// An append releases its budget before it completes, so the client's next append
// does not wait for it.
func TestBudgetIsReleasedBeforeCompletion(t *testing.T) {
	t.Parallel()
	w := &Writer{budget: newBudget(1)} // nothing is held, so the release panics and stops complete
	e := &entry{batch: []byte("b"), held: 1, pending: queentype.NewPending()}
	func() {
		defer func() {
			if recover() == nil {
				t.Error("the budget was not released")
			}
		}()
		w.complete(e, queentype.Appended{}, nil)
	}()
	if e.done() {
		t.Error("the append completed before its budget was released")
	}
}
