package reader

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// smallSpill returns a disk tier with small files and no minimum segment size.
func smallSpill(t testing.TB, bytesMax int64) *disk {
	s := NewDiskCache(t.TempDir(), bytesMax, slog.New(slog.DiscardHandler))
	s.bytesMin = 1
	t.Cleanup(s.dropAll)
	return s
}

// drain writes the queued segments.
func (s *disk) drain(t interface{ Fatal(...any) }) {
	for {
		select {
		case one := <-s.queue:
			if err := s.write(one); err != nil {
				t.Fatal(err)
			}
			s.queued.Add(-int64(len(one.segment.Data)))
		default:
			return
		}
	}
}

// same reports whether two segments look identical to a reader.
func same(a, b *segment.Segment) bool {
	x, _, _ := a.AppendFrom(nil, a.Base, 1<<30, true)
	y, _, _ := b.AppendFrom(nil, b.Base, 1<<30, true)
	return a.Base == b.Base && a.End == b.End && a.Epoch == b.Epoch && a.CreatedAt.Equal(b.CreatedAt) && a.ID(a.End) == b.ID(b.End) &&
		bytes.Equal(a.Header().AppendTo(nil), b.Header().AppendTo(nil)) && bytes.Equal(bytes.Join(x, nil), bytes.Join(y, nil))
}

// Reads return only segments that were offered and not invalidated, in order and without
// gaps.
func TestDiskAgreesWithAModel(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		roomy := rapid.Bool().Draw(rt, "roomy")
		s := NewDiskCache(dir, 4000, slog.New(slog.DiscardHandler))
		if roomy {
			s.bytesMax, s.fileMax = 1<<20, 3000
		}
		s.bytesMin = 1
		defer s.dropAll()
		kept := map[int64][]*segment.Segment{}
		next := map[int64]int64{}
		dbEpoch := int32(1)
		for range 50 {
			p := rapid.Int64Range(0, 2).Draw(rt, "partition")
			switch rapid.IntRange(0, 9).Draw(rt, "what") {
			default:
				next[p] += int64(rapid.SampledFrom([]int{0, 0, 0, 2}).Draw(rt, "gap"))
				seg := sampleSegment(t, next[p], rapid.IntRange(1, 3).Draw(rt, "n"))
				next[p] = seg.End + 1
				s.offer(p, dbEpoch, seg)
				kept[p] = append(kept[p], seg)
			case 0:
				s.invalidate(p)
				s.drain(rt)
				for q := range kept { // queued segments of other partitions are discarded too; written segments may remain
					if q == p {
						delete(kept, q)
					}
				}
			case 1:
				s.invalidateAll()
				s.drain(rt)
				clear(kept)
				dbEpoch++
			case 2:
				s.drain(rt)
			}
			if rapid.Bool().Draw(rt, "drain") {
				s.drain(rt)
			}
			offset := rapid.Int64Range(0, max(1, next[p])).Draw(rt, "offset")
			limit := rapid.IntRange(0, 2000).Draw(rt, "limit")
			segs, _, err := s.Segments(p, dbEpoch, offset, limit)
			if err != nil {
				rt.Fatal(err)
			}
			n := 0
			for i, seg := range segs {
				var want *segment.Segment
				for _, k := range kept[p] {
					if k.Base == seg.Base {
						want = k
					}
				}
				switch {
				case want == nil || !same(seg, want):
					rt.Fatalf("partition %d: %d–%d was never offered or was invalidated", p, seg.Base, seg.End)
				case i == 0 && (offset < seg.Base || offset > seg.End):
					rt.Fatalf("offset %d: got %d–%d", offset, seg.Base, seg.End)
				case i > 0 && seg.Base != segs[i-1].End+1:
					rt.Fatalf("%d–%d follows %d", seg.Base, seg.End, segs[i-1].End)
				}
				n += len(seg.Data)
			}
			if len(segs) > 1 && n > limit {
				rt.Fatalf("%d bytes, at most %d were asked for", n, limit)
			}
			if s.bytes > s.bytesMax {
				rt.Fatalf("%d bytes are cached, the limit is %d", s.bytes, s.bytesMax)
			}
			if other, _, _ := s.Segments(p, dbEpoch+1, offset, limit); other != nil {
				rt.Fatal("cache hit in another database epoch")
			}
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
			rt.Fatalf("the directory holds %v, %v", left, err)
		}
	})
}

func TestDiskKeepsSegmentsWithinLimits(t *testing.T) {
	t.Parallel()
	s := smallSpill(t, 1<<20)
	var all []*segment.Segment
	for i := range int64(100) {
		all = append(all, sampleSegment(t, 10*i, 10))
		s.offer(1, 1, all[i])
		s.drain(t)
	}
	segs, rows, err := s.Segments(1, 1, 5, 1<<30)
	if err != nil || len(segs) != len(all) || len(rows) != len(all) {
		t.Fatalf("%d segments in %d rows, %v", len(segs), len(rows), err)
	}
	for i := range segs {
		if !same(segs[i], all[i]) {
			t.Fatalf("segment %d differs", i)
		}
	}
	s.bytesMin = int64(len(all[0].Data)) + 1
	s.offer(2, 1, all[0])
	s.bytesMin = 1
	s.queued.Store(spillQueueBytesMax)
	s.offer(3, 1, all[0])
	s.queued.Store(0)
	if n := len(s.queue); n != 0 {
		t.Errorf("%d segments were queued despite the size limits", n)
	}
}

// Reads stay correct while files are dropped and partitions are invalidated.
func TestDiskIsSafeForConcurrentUse(t *testing.T) {
	t.Parallel()
	s := smallSpill(t, 20_000)
	done := make(chan struct{})
	var writer, readers sync.WaitGroup
	writer.Go(func() { s.Run(done) })
	const last = 20_000
	for range 3 {
		readers.Go(func() {
			for n := 0; n < 200; {
				segs, _, err := s.Segments(1, 1, rand.Int64N(last), 1<<20)
				if err != nil {
					t.Error(err)
					return
				}
				for _, seg := range segs {
					n++
					if got := offsetsOf([][]byte{seg.Batches[0].Data}); got[0] != seg.Base || seg.End != seg.Base+9 {
						t.Errorf("%d–%d holds %d", seg.Base, seg.End, got[0])
					}
				}
			}
		})
	}
	stop := make(chan struct{})
	var offers sync.WaitGroup
	offers.Go(func() {
		for i := int64(0); ; i++ {
			select {
			case <-stop:
				return
			default:
			}
			if i%10 == 0 && i%last == 0 {
				s.invalidate(1) // offsets restart
			}
			s.offer(1, 1, sampleSegment(t, 10*i%last, 10))
		}
	})
	readers.Wait()
	close(stop)
	offers.Wait()
	close(done)
	writer.Wait()
	if len(s.files) != 0 || s.bytes != 0 || len(s.runs) != 0 {
		t.Errorf("%d files of %d bytes, %d partitions are left", len(s.files), s.bytes, len(s.runs))
	}
}

// Invalidation reaches both written and queued segments.
func TestInvalidateReachesDisk(t *testing.T) {
	t.Parallel()
	for name, invalidate := range map[string]func(*Cache){
		"a partition": func(tl *Cache) { tl.Invalidate(1) },
		"everything":  (*Cache).InvalidateAll,
	} {
		for _, written := range []bool{true, false} {
			tl := NewCache(1)
			tl.Disk = smallSpill(t, 1<<20)
			tl.Add(1, 1, sampleSegment(t, 0, 1))
			if written {
				tl.Disk.drain(t)
				if segs, _, err := tl.Disk.Segments(1, 1, 0, 1); len(segs) != 1 || err != nil {
					t.Fatalf("evicted and not kept: %v, %v", segs, err)
				}
			}
			invalidate(tl)
			tl.Disk.drain(t)
			if segs, _, err := tl.Disk.Segments(1, 1, 0, 1); segs != nil || err != nil {
				t.Errorf("%s, written %v: still there: %v, %v", name, written, segs, err)
			}
		}
	}
}

// Segments above a new log start stay in both tiers.
func TestInvalidateBelow(t *testing.T) {
	t.Parallel()
	for name, tl := range map[string]*Cache{
		"in memory": NewCache(1 << 20),
		"in files":  NewCache(1),
	} {
		tl.Disk = smallSpill(t, 1<<20)
		holds := func(offset int64) bool {
			segs, _, ok := tl.Segments(1, 1, offset, 1)
			if !ok {
				var err error
				segs, _, err = tl.Disk.Segments(1, 1, offset, 1)
				if err != nil {
					t.Fatal(err)
				}
			}
			return len(segs) > 0
		}
		for i := range int64(4) {
			tl.Add(1, 1, sampleSegment(t, 10*i, 10))
		}
		tl.Disk.drain(t)
		for _, c := range []struct{ start, first int64 }{{0, 0}, {10, 10}, {11, 20}, {20, 20}, {40, 40}} {
			tl.InvalidateBelow(1, c.start)
			for offset := range int64(40) {
				if got := holds(offset); got != (offset >= c.first) {
					t.Errorf("%s: the log begins at %d; offset %d is held: %v", name, c.start, offset, got)
				}
			}
		}
		if n := tl.size(); n != 0 {
			t.Errorf("%s: %d bytes are counted in an empty cache", name, n)
		}
		tl.Add(1, 1, sampleSegment(t, 40, 10)) // later segments are cached again
		tl.Disk.drain(t)
		if !holds(45) {
			t.Errorf("%s: a later segment is not cached", name)
		}
	}
}

// Buffered and directly written batches both round-trip.
func TestDiskWritesSmallAndLargeBatches(t *testing.T) {
	t.Parallel()
	s := smallSpill(t, 16<<20)
	var msgs []*queentype.Message
	for _, size := range []int{1, 100, spillWriteMin, 5, 2 * spillWriteMin, spillWriteMin - 200, 20_000, 20_000, 20_000, 20_000, 20_000, 20_000, 20_000, 7} {
		msgs = append(msgs, &queentype.Message{Value: bytes.Repeat([]byte{byte(size)}, size)})
	}
	data, entries := segment.AppendNative(nil, msgs, time.UnixMilli(1), 1) // a batch each
	seg, err := segment.Load(7, 7+int64(len(msgs))-1, 1, time.UnixMilli(1), encodedHeader(entries), data)
	if err != nil {
		t.Fatal(err)
	}
	s.offer(1, 1, seg)
	s.offer(1, 1, sampleSegment(t, seg.End+1, 1))
	s.drain(t)
	segs, _, err := s.Segments(1, 1, 7, 1<<30)
	if err != nil || len(segs) != 2 || !same(segs[0], seg) {
		t.Fatalf("%d segments, %v", len(segs), err)
	}
}

// An unusable disk causes only cache misses.
func TestUnusableDiskCausesOnlyMisses(t *testing.T) {
	t.Parallel()
	logged := &logs.Buffer{}
	s := NewDiskCache(filepath.Join(t.TempDir(), "missing"), 1<<20, slog.New(slog.NewTextHandler(logged, nil)))
	s.bytesMin = 1
	done := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() { s.Run(done) })
	s.offer(1, 1, sampleSegment(t, 0, 1))
	for strings.Count(logged.String(), "disk cache paused") == 0 {
		if t.Context().Err() != nil {
			t.Fatal("nothing was logged")
		}
	}
	if segs, _, err := s.Segments(1, 1, 0, 1); segs != nil || err != nil {
		t.Errorf("read %v, %v", segs, err)
	}
	close(done)
	writer.Wait()
}

// An idle cache must not keep space that PostgreSQL needs.
func TestFilesAreDroppedWhenTheDiskIsNearlyFull(t *testing.T) {
	t.Parallel()
	s := NewDiskCache(t.TempDir(), 1<<20, slog.New(slog.DiscardHandler))
	s.bytesMin = 1
	s.freeMin.Store(0)
	done := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() { s.Run(done) })
	defer writer.Wait()
	defer close(done)
	await := func(segments int) {
		t.Helper()
		poll.Until(t, fmt.Sprint(segments, " segments on disk"), func() bool { return s.SegmentCount(1) == segments })
	}
	s.offer(1, 1, sampleSegment(t, 0, 1))
	await(1)
	s.freeMin.Store(math.MaxUint64)
	await(0)
}
