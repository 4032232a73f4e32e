//go:build long

package storage_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Unreleased responses make later responses shrink and then wait. A first batch is always
// whole.
func TestResponsesShrinkAsBudgetFills(t *testing.T) {
	t.Parallel()
	const budget, size = 4 << 20, 100 << 10
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.AnswerBytesMax = budget })
	enginetest.CreateTopic(t, e, "t", 1)
	value := bytes.Repeat([]byte("0123456789abcdef"), size/16)
	for range 40 {
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), logtest.ValuesBatch(t, logtest.CodecNone, nil, value))
	}
	read := func(ctx context.Context) ([]queentype.ReadAnswer, error) {
		return e.Read(ctx, queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), MaxBytes: 64 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MaxBytes: 64 << 20, MinBytes: 64 << 20,
		})
	}
	free := e.ResponseBudget.Left
	var held [][]queentype.ReadAnswer
	given, last := 0, budget
	for free() > 0 {
		a, err := read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		for _, b := range a[0].Batches {
			n += len(b)
		}
		if n == 0 || n > max(last, 2*size) {
			t.Fatalf("response %d has %d bytes after one of %d", len(held), n, last)
		}
		held, given, last = append(held, a), given+n, n
	}
	if given > budget+2*size || len(held) < 2*reader.GrantDivisor {
		t.Errorf("%d responses of %d bytes fill %d", len(held), given, budget)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := read(gone); !errors.Is(err, context.Canceled) {
		t.Errorf("read canceled while waiting: %v", err)
	}
	waited := make(chan error)
	go func() {
		a, err := read(t.Context())
		if err == nil && len(a[0].Batches) == 0 {
			err = errors.New("empty response")
		}
		held = append(held, a)
		waited <- err
	}()
	poll.Until(t, "a read waits for memory", e.ResponseBudget.HasWaiters)
	for _, a := range held[:len(held)/2] {
		a[0].Release()
	}
	if err := <-waited; err != nil {
		t.Errorf("after memory was released: %v", err)
	}
	for _, a := range held {
		a[0].Release()
		a[0].Release() // idempotent
	}
	if got := free(); got != budget {
		t.Errorf("%d of %d bytes are free in the end", got, budget)
	}
}

// Highly compressed batches are decoded within the budget, and no message is skipped.
func TestDecodedSizeIsLimited(t *testing.T) {
	t.Parallel()
	const budget, size, batches = 1 << 20, 60 << 10, 6
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.AnswerBytesMax = budget })
	enginetest.CreateTopic(t, e, "t", 1)
	for range batches {
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), logtest.ValuesBatch(t, logtest.CodecGzip, nil, make([]byte, size), make([]byte, size)))
	}
	unpacked := func(what string, msgs []queentype.StoredMessage, next int64) int64 {
		t.Helper()
		n := 0
		for _, m := range msgs {
			if m.Offset != next || len(m.Value) != size {
				t.Fatalf("%s has offset %d of %d bytes, want %d of %d", what, m.Offset, len(m.Value), next, size)
			}
			next++
			n += len(m.Value)
		}
		if len(msgs) == 0 || n > budget/reader.GrantDivisor {
			t.Fatalf("%s decoded %d bytes of %d messages at %d", what, n, len(msgs), next)
		}
		return next
	}
	for next := int64(0); next < 2*batches; {
		var held queentype.AnswerRoom
		got, err := e.Fetch(t.Context(), queentype.FetchRequest{
			Items: []queentype.FetchItem{{Queue: "t", Partition: "0", Offset: next, MaxBytes: 8 << 20}}, MaxBytes: 8 << 20, Room: &held,
		})
		if err != nil || got[0].Err != nil {
			t.Fatal(err, got[0].Err)
		}
		next = unpacked("a fetch", got[0].Messages, next)
		if got := e.ResponseBudget.Left(); got > budget-size {
			t.Errorf("%d of %d bytes are free with an unreleased response", got, budget)
		}
		held.Release()
	}
	for _, auto := range []bool{false, true} {
		r := queentype.PopRequest{Queue: "t", Group: "g", Batch: 100, AutoAck: auto}
		if auto {
			r.Group = "auto"
		}
		for next := int64(0); next < 2*batches; {
			var held queentype.AnswerRoom
			r.Room = &held
			p := enginetest.PopBatch(t, e, r)
			next = unpacked("a pop", p.Messages, next)
			if got := e.ResponseBudget.Left(); got > budget-size {
				t.Errorf("%d of %d bytes are free with an unreleased response", got, budget)
			}
			held.Release()
			r.Room = nil
			if !auto {
				enginetest.AckAll(t, e, p, queentype.AckCompleted)
			}
		}
		if p := enginetest.PopBatch(t, e, r); len(p.Messages) > 0 {
			t.Errorf("popped %d more", len(p.Messages))
		}
	}
	if got := e.ResponseBudget.Left(); got != budget {
		t.Errorf("%d of %d bytes are free in the end", got, budget)
	}
}

// Failed reads, and fetches without a Reservation, release their memory.
func TestFinishedReadsReleaseMemory(t *testing.T) {
	t.Parallel()
	l, db := enginetest.OpenThroughProxy(t)
	enginetest.CreateTopic(t, enginetest.Open(t, storetest.Open(t, db)), "t", 1)
	e := enginetest.Open(t, db)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 2000))
	budget := e.ResponseBudget.Left()
	if got := enginetest.FetchAll(t, e, "t", "0"); len(got) != 2000 {
		t.Fatalf("%d messages", len(got))
	}
	if got := e.ResponseBudget.Left(); got != budget {
		t.Errorf("%d of %d bytes are free after a fetch", got, budget)
	}
	e.LogCache.InvalidateAll() // force a database read
	const offset = 1234        // recognizable in the query parameters
	l.Lose(string(binary.BigEndian.AppendUint64([]byte{0, 0, 0, 8}, offset)))
	_, err := e.Read(t.Context(), queentype.ReadRequest{
		Items: []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: offset, MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}}, MaxBytes: 1 << 20,
	})
	if l.Count() != 1 || !errors.Is(err, queentype.ErrUnavailable) {
		t.Fatalf("%d responses were lost; %v", l.Count(), err)
	}
	if got := e.ResponseBudget.Left(); got != budget {
		t.Errorf("%d of %d bytes are free after a read that failed", got, budget)
	}
	gone, hangUp := context.WithCancel(t.Context())
	failed := make(chan error)
	go func() {
		_, err := e.Read(gone, queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MinBytes: 1 << 20, MaxBytes: 1 << 20, MaxWait: time.Hour,
		})
		failed <- err
	}()
	e.UntilWaiting(t)
	hangUp()
	if err := <-failed; !errors.Is(err, context.Canceled) {
		t.Errorf("canceled read: %v", err)
	}
	if got := e.ResponseBudget.Left(); got != budget {
		t.Errorf("%d of %d bytes are free after a canceled read", got, budget)
	}
}
