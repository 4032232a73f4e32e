package queen_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

// Close is called while an append waits for a lock that is never released.
func TestCloseEndsWithItsContext(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	e, err := enginetest.Start(t.Context(), queen.Config{DB: db, Broker: queentype.BrokerConfig{ID: -1}, WriteTimeout: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.CreateTopic(t, e, "t", 1)
	tx, err := storetest.Pool(t, db).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), `SELECT FROM log_partitions FOR UPDATE`); err != nil {
		t.Fatal(err)
	}
	var pending []*queentype.Pending
	for range 3 { // the first one is sent, the others wait for it
		pending = append(pending, e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: enginetest.KafkaBatch(t, 1)}})...)
		e.UntilBlocked(t)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := e.Close(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("close: %v, want canceled: not all could be flushed", err)
	}
	ctx, cancel = enginetest.ContextWithTimeout()
	defer cancel()
	for i, want := range []error{queentype.ErrOutcomeUnknown, queentype.ErrUnavailable, queentype.ErrUnavailable} {
		if _, err := pending[i].Result(ctx); !errors.Is(err, want) {
			t.Errorf("append %d: %v, want %v", i, err, want)
		}
	}
}

func TestAppendsFailIfTheirPartitionIsReleasedAfterClose(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{queentype.StorageDatabase, queentype.StorageDirect} {
		files, err := objects.Open("file://" + t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		e, err := enginetest.Start(t.Context(), queen.Config{
			DB: enginetest.OpenNamed(t), Broker: queentype.BrokerConfig{ID: -1}, ObjectStore: files, DefaultStorage: storage, DirectBytesMin: 1, SegmentBytesMax: 1024,
		})
		if err != nil {
			t.Fatal(err)
		}
		enginetest.CreateTopic(t, e, "t", 1)
		p, err := e.Catalog.Partition(t.Context(), enginetest.At("t", 0))
		if err != nil {
			t.Fatal(err)
		}
		release, err := e.Writer.AcquireBarriers(t.Context(), []*catalog.Partition{p})
		if err != nil {
			t.Fatal(err)
		}
		item := queentype.AppendItem{Partition: enginetest.At("t", 0), Batch: enginetest.KafkaBatch(t, 1)}
		pending := e.Append(t.Context(), slices.Repeat([]queentype.AppendItem{item}, 100))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := e.Close(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("close: %v, want canceled", err)
		}
		release()
		for i, p := range pending {
			if _, err := p.Result(ctx); !errors.Is(err, queentype.ErrUnavailable) {
				t.Errorf("%s, append %d: %v, want %v", storage, i, err, queentype.ErrUnavailable)
			}
		}
	}
}

func TestAppendGetsPastStoppedConnections(t *testing.T) {
	t.Parallel()
	db := enginetest.OpenNamed(t)
	creator := enginetest.Open(t, db) // on a busy machine, a first call can take longer than the timeout below
	enginetest.CreateTopic(t, creator, "t", 1)
	if err := creator.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	e := enginetest.Open(t, db, func(c *queen.Config) { c.CallTimeout = time.Second })
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
	e.Catalog.ResetWatermarks() // so that the end must be read
	enginetest.StopBackends(t, e)
	if r := enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1)); r.BaseOffset != 1 {
		t.Errorf("stored at %d, want 1", r.BaseOffset)
	}
}

func TestPollGetsPastStoppedConnections(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, enginetest.OpenNamed(t), func(c *queen.Config) { c.CallTimeout = time.Second })
	cfg := e.DB.Config()
	cfg.Application = "other"
	other := enginetest.Open(t, storetest.OpenConfig(t, cfg))
	enginetest.CreateTopic(t, other, "t", 1)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
	results := make(chan []queentype.ReadAnswer, 1)
	go func() {
		a, err := e.Read(t.Context(), queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: 1, MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MinBytes: 1, MaxBytes: 1 << 20, MaxWait: time.Hour,
		})
		if err != nil {
			t.Error(err)
		}
		results <- a
	}()
	e.UntilWaiting(t)
	enginetest.StopBackends(t, e)
	enginetest.AppendBatch(t, other, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
	if a := <-results; len(a) != 1 || len(a[0].Batches) != 1 {
		t.Errorf("%+v, want the other broker's batch", a)
	}
}
