//go:build long

package write_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestAppendsTakeTheFastPathUnlessAnotherBrokerWrites(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	// Each row records the function that stored it.
	if _, err := storetest.Pool(t, e.DB).Exec(t.Context(), `
		ALTER TABLE log_txns ADD COLUMN stored_by text DEFAULT substring(current_query() FROM '(?:FROM|SELECT) (append\w*)_\w+\(')`); err != nil {
		t.Fatal(err)
	}
	want := func(what, function string) {
		t.Helper()
		if got := enginetest.Query[string](t, e.DB, `SELECT stored_by FROM log_txns ORDER BY created_at DESC LIMIT 1`); got != function {
			t.Errorf("%s was stored by %s, want %s", what, got, function)
		}
	}
	enginetest.CreateTopic(t, e, "t", 1)
	for sequence, function := range []string{"append_fast", "append_one"} {
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.IdempotentBatch(t, 7, 0, int32(sequence), 1))
		want("an idempotent batch", function)
	}
	for _, id := range []string{"a", "b", "01900000-0000-7000-8000-000000000002"} {
		enginetest.PushOne(t, e, "q", id)
	}
	want("a new id", "append_one")

	enginetest.PushOne(t, enginetest.Open(t, storetest.Open(t, e.DB)), "q", "c")
	if got := enginetest.PushOne(t, e, "q", "c"); got.Status != queentype.Duplicate {
		t.Errorf("the other broker's id is %v, want a duplicate", got.Status)
	}
	enginetest.PushOne(t, e, "q", "d")
	want("a push soon after a skipped one", "append")
	for i := 0; enginetest.Query[string](t, e.DB, `SELECT stored_by FROM log_txns ORDER BY created_at DESC LIMIT 1`) != "append_one"; i++ {
		enginetest.PushOne(t, e, "q", fmt.Sprint(i))
		if i == 1000 {
			t.Fatal("pushes never return to the fast path")
		}
	}
}

func TestLockedPartitionsDoNotOccupyTheFlushers(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.Application = "test/" + cfg.Schema
	cfg.StatementTimeout, cfg.LockTimeout = 2*time.Hour, time.Hour // a timeout must not be what frees the flusher
	e := enginetest.OpenStoredLog(t, storetest.OpenConfig(t, cfg), func(c *queen.Config) { c.Flushers = 1 })
	push := func(ctx context.Context, partitions ...string) (err error) {
		var msgs []queentype.Message
		for _, p := range partitions {
			msgs = append(msgs, enginetest.Msg("q", p, "", "1"))
		}
		for _, p := range e.Push(ctx, msgs) {
			err = errors.Join(err, p.Err)
		}
		return err
	}
	if err := push(t.Context(), "locked", "beside", "free"); err != nil {
		t.Fatal(err)
	}
	unlock := enginetest.PartitionFaults["locked"](e, "q", "locked")
	blocked := make(chan error, 1)
	go func() { blocked <- push(t.Context(), "locked", "beside") }()
	e.UntilBlocked(t)
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	if err := push(ctx, "free"); err != nil || len(blocked) > 0 {
		t.Errorf("a push to another partition waited for the lock: %v", err)
	}
	unlock()
	if err := <-blocked; err != nil {
		t.Error(err)
	}
}

func TestWaitingForABarrierHoldsUpNoLaterPartition(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	var parts []*catalog.Partition
	for _, name := range []string{"a", "b"} {
		p, err := e.Catalog.EnsurePartition(t.Context(), "q", name)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, p)
	}
	release, err := e.Writer.AcquireBarriers(t.Context(), parts[:1])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.Writer.TryBarriers(t.Context(), parts, time.Millisecond); !errors.Is(err, queentype.ErrTimedOut) {
		t.Errorf("trying a barrier that is held: %v", err)
	}
	acquired := make(chan error)
	go func() {
		release, err := e.Writer.AcquireBarriers(t.Context(), parts)
		if err == nil {
			release()
		}
		acquired <- err
	}()
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	for range 20 {
		if err := e.Push(ctx, []queentype.Message{enginetest.Msg("q", "b", "", "1")})[0].Err; err != nil {
			t.Error(err)
			break
		}
	}
	release()
	if <-acquired != nil {
		t.Error("the barriers were not granted")
	}
}
