package queen_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.uber.org/goleak"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// Not parallel: it counts the goroutines of the whole process.
func TestCloseLeavesNothingRunning(t *testing.T) { //nolint:paralleltest // see above
	cfg := storetest.IsolatedConfig(t)
	before := goleak.IgnoreCurrent()
	db, err := store.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	e, err := enginetest.Start(t.Context(), queen.Config{DB: db, Broker: queentype.BrokerConfig{ID: -1}})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.CreateTopic(t, e, "t", 2)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 3))
	enginetest.PushOne(t, e, "q", "a")
	waited := make(chan error, 2)
	go func() {
		_, err := e.Read(t.Context(), queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 1), MaxBytes: 1, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MinBytes: 1, MaxBytes: 1, MaxWait: time.Hour,
		})
		waited <- err
	}()
	go func() {
		_, err := e.Pop(t.Context(), queentype.PopRequest{Queue: "nothing", Wait: time.Hour})
		waited <- err
	}()
	e.UntilWaiting(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := e.Close(ctx); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := <-waited; err != nil { // Close completes a waiting request instead of failing it
			t.Error(err)
		}
	}
	_, err = e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: enginetest.KafkaBatch(t, 1)}})[0].Result(t.Context())
	if !errors.Is(err, queentype.ErrClosing) {
		t.Errorf("append after close: %v, want closing", err)
	}
	db.Close()
	goleak.VerifyNone(t, before)
}
