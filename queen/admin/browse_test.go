package admin

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// counted is an engine that counts its reads of message data and of segment metadata.
type counted struct {
	Engine
	fetches, probes int
}

func (e *counted) Fetch(ctx context.Context, r queentype.FetchRequest) ([]queentype.Fetched, error) {
	e.fetches++
	return e.Engine.Fetch(ctx, r)
}

func (e *counted) GaplessEnds(ctx context.Context, ranges []store.OffsetRange) ([]int64, error) {
	e.probes++
	return e.Engine.GaplessEnds(ctx, ranges)
}

// browse returns the partition and offset of each message on a page.
func browse(t *testing.T, engine Engine, q BrowseQuery) (places []string, page *BrowsePage) {
	t.Helper()
	page, err := New(Config{Engine: engine}).As(t.Context(), nil).Browse(t.Context(), q)
	must(t, err)
	for _, m := range page.Messages {
		places = append(places, fmt.Sprint(m.Partition, ":", m.Offset))
	}
	return places, page
}

// follow returns the messages of all pages.
func follow(t *testing.T, engine Engine, q BrowseQuery) (all []string) {
	t.Helper()
	for range 1000 {
		places, page := browse(t, engine, q)
		all = append(all, places...)
		if page.Next == nil {
			return all
		}
		q.Skip = page.Skip
		switch q.Order {
		case NewestFirst:
			q.Before = page.Next
		case OldestFirst:
			q.From = page.Next
		default:
			q.From, q.FromPartition = page.Next, slices.Collect(maps.Keys(page.Next))[0]
		}
	}
	t.Fatalf("%+v: the pages do not end", q)
	return nil
}

// allGaps knows no range without gaps, so a scan reads the messages that it skips.
type allGaps struct{ Engine }

func (allGaps) GaplessEnds(_ context.Context, ranges []store.OffsetRange) ([]int64, error) {
	return make([]int64, len(ranges)), nil
}

// wantPages checks that every way of paging lists the same messages.
func wantPages(t *testing.T, e *queen.Engine, queue string, want []string) {
	t.Helper()
	for _, engine := range []Engine{e, allGaps{e}} {
		for skip := range len(want) + 2 {
			q, rest := BrowseQuery{Queue: queue, Limit: 2, Skip: int64(skip)}, want[min(skip, len(want)):]
			if got, _ := browse(t, engine, q); !slices.Equal(got, rest[:min(2, len(rest))]) {
				t.Errorf("the page after %d messages: %v, want the start of %v", skip, got, rest)
			}
			q.BytesMax = 1
			if !slices.Equal(follow(t, engine, q), rest) {
				t.Errorf("small pages after %d messages: %v, want %v", skip, follow(t, engine, q), rest)
			}
		}
	}
	for _, order := range []Order{OldestFirst, NewestFirst} {
		got := follow(t, e, BrowseQuery{Queue: queue, Limit: 2, Order: order})
		if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Errorf("order %d: %v, want %v", order, got, want)
		}
	}
}

// transactionalBatch returns a producer's first batch, with one record.
func transactionalBatch(p queentype.ProducerID) []byte {
	record := kmsg.Record{Value: []byte("1")}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	b := (&kmsg.RecordBatch{
		Magic: 2, Attributes: 0x10, ProducerID: p.ID, ProducerEpoch: p.Epoch, NumRecords: 1, Records: record.AppendTo(nil),
		FirstTimestamp: time.Now().UnixMilli(), MaxTimestamp: time.Now().UnixMilli(),
	}).AppendTo(nil)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

func TestSkippingALogWithoutGapsReadsNoMessages(t *testing.T) {
	t.Parallel()
	b := enginetest.Open(t, storetest.Isolated(t))
	var messages []queentype.Message
	for i := range 300 {
		messages = append(messages, queentype.Message{Queue: "q", Partition: fmt.Sprintf("p%03d", i), Value: []byte("1")})
	}
	for range 3 {
		for _, pushed := range b.Push(t.Context(), messages) {
			must(t, pushed.Err)
		}
	}
	e := &counted{Engine: b.Engine}
	if got, _ := browse(t, e, BrowseQuery{Queue: "q", Skip: 899}); len(got) != 1 || e.fetches != 1 || e.probes != 1 {
		t.Errorf("%v after %d reads and %d probes, want one of each", got, e.fetches, e.probes)
	}
}

func TestEveryPageAdvancesOverLargeMessages(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for range 8 {
		must(t, e.Push(t.Context(), []queentype.Message{{Queue: "q", Value: bytes.Repeat([]byte("x"), 900_000)}})[0].Err)
	}
	for end := int64(8); end > 0; {
		_, page := browse(t, e.Engine, BrowseQuery{Queue: "q", Order: NewestFirst, BytesMax: 1, Before: map[int]int64{0: end}})
		n, next := int64(len(page.Messages)), page.Next[0]
		if n == 0 || n > 5 || page.Messages[0].Offset != end-1 || next != end-n || (page.Next != nil) != (next > 0) {
			t.Fatalf("below offset %d: %d messages, then %v", end, n, page.Next)
		}
		end = next
	}
}
