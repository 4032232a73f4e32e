//go:build long

package objectstore

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
)

// gatedStore is a bucket of zeros. Reads that do not start at position 0 wait for open.
type gatedStore struct {
	objects.Store
	open chan struct{}
}

func (g gatedStore) ReadAt(ctx context.Context, _ string, p []byte, position int64) error {
	if position > 0 {
		select {
		case <-g.open:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	clear(p)
	return nil
}

// gatedService has no database, and so does not read ahead.
func gatedService(t *testing.T) (s *Service, open chan struct{}) {
	t.Helper()
	open = make(chan struct{})
	s = &Service{cfg: Config{Context: t.Context(), Store: gatedStore{open: open}, ReadTimeout: time.Hour}}
	s.reads, s.silentReads = make(chan struct{}, readsMax), make(chan struct{}, silentReadsMax)
	s.metrics = newMetrics(s)
	return s, open
}

// rowsAt returns rows that each refer to an object of their own.
func rowsAt(partition, position int64, n, size int) (rows []store.SegmentRow) {
	ref := store.Reference{Position: position, Length: uint32(size), Checksum: store.Checksum(make([]byte, size))}
	for range n {
		ref.Object = uuid.New()
		rows = append(rows, store.SegmentRow{Partition: partition, Data: ref.AppendTo(nil)})
	}
	return rows
}

// tryLoad loads rows as one attempt of a fetch does, and returns the error of the first.
func tryLoad(ctx context.Context, s *Service, rows []store.SegmentRow) error {
	var copies []*store.SegmentRow
	for _, row := range rows {
		copies = append(copies, &row)
	}
	s.load(queentype.WithLoadWait(ctx), copies)
	return copies[0].LoadErr
}

func pollUntilLoaded(t *testing.T, s *Service, rows []store.SegmentRow) {
	t.Helper()
	poll.Within(30*time.Second).NoError(t, "a healthy object is read", func() error { return tryLoad(t.Context(), s, rows) })
}

func TestHungReadsStarveNoOtherPartition(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ partitions, objects, size int }{
		"many objects":    {1, 1000, 10},
		"many partitions": {50, 1, 10},
		"many bytes":      {2, 3, 8 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := gatedService(t)
			var hung []store.SegmentRow
			for p := range c.partitions {
				hung = append(hung, rowsAt(int64(p+1), 1, c.objects, c.size)...)
			}
			if err := tryLoad(t.Context(), s, hung); !errors.Is(err, queentype.ErrLoading) {
				t.Fatal(err)
			}
			pollUntilLoaded(t, s, rowsAt(0, 0, 1, 10))
		})
	}
}

func TestCallersTakeTurnsAtTheReadSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, open := gatedService(t)
		defer close(open)
		var many []partitionExtent
		for partition := range int64(700) {
			many = append(many, partitionExtent{store.Extent{Object: uuid.New(), From: 1, To: 2}, partition})
		}
		s.fetch(many, false)
		synctest.Wait()
		other := s.fetch([]partitionExtent{{store.Extent{Object: uuid.New(), To: 1}, 1000}}, false)[0]
		for range 2 {
			synctest.Wait()
			open <- struct{}{}
		}
		synctest.Wait()
		select {
		case <-other.done:
		default:
			t.Error("a read still waits after two slots were freed")
		}
	})
}

func TestQueuedReadsFailWithTheirPartition(t *testing.T) {
	t.Parallel()
	s, _ := gatedService(t)
	s.cfg.ReadTimeout, s.cfg.Log = 500*time.Millisecond, slog.New(slog.DiscardHandler)
	var extents []partitionExtent
	for range 100 * partitionReadsMax {
		extents = append(extents, partitionExtent{store.Extent{Object: uuid.New(), From: 1, To: 2}, 1})
	}
	deadline := time.After(30 * time.Second) // less than 100 timeouts
	for entries := s.fetch(extents, false); len(entries) > 0; {
		select {
		case <-entries[0].done:
			entries = entries[1:]
		case <-time.After(10 * time.Millisecond):
			s.health.advance() // other partitions are healthy
		case <-deadline:
			t.Fatalf("%d reads still wait", len(entries))
		}
	}
}

func TestScanDoesNotEvictASlowReadBeforeItsReaderReturns(t *testing.T) {
	t.Parallel()
	s, open := gatedService(t)
	slow := rowsAt(1, 1, 1, 10)
	if err := tryLoad(t.Context(), s, slow); !errors.Is(err, queentype.ErrLoading) {
		t.Fatal(err)
	}
	open <- struct{}{} // a second download would hang
	for range 2 * cacheBytesMax >> 20 {
		pollUntilLoaded(t, s, rowsAt(2, 0, 1, 1<<20))
	}
	pollUntilLoaded(t, s, slow)
}

func TestOldResultsLeaveACacheThatIsNotFull(t *testing.T) {
	t.Parallel()
	s, _ := gatedService(t)
	read := func(partition int64) {
		t.Helper()
		row := rowsAt(partition, 0, 1, 1000)[0]
		s.load(t.Context(), []*store.SegmentRow{&row})
		if row.LoadErr != nil {
			t.Fatal(row.LoadErr)
		}
	}
	read(1)
	read(2)
	s.cache.order.Front().Value.(*cachedExtent).finished = time.Now().Add(-resultKept - time.Second)
	s.cache.expire(time.Now())
	if c := &s.cache; len(c.entries) != 1 || c.bytes != 1000+entryOverhead || c.order.Front().Value.(*cachedExtent).partition.id != 2 {
		t.Errorf("%d entries of %d bytes are left, want only the newer one", len(c.entries), c.bytes)
	}
}
