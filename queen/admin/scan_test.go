//go:build long

package admin

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestOnePageCrossesTheGapsOfAMirroredTopic(t *testing.T) {
	t.Parallel()
	b := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, b, "t", 1)
	must(t, b.BeginMirror(t.Context(), queentype.MirrorSpec{Topic: "t", Partitions: 1}))
	var batches [][]byte
	var want []string
	for _, offset := range []int64{1 << 30, 1<<30 + 1, 1<<30 + 3*stepMax, 1 << 33, 1<<33 + 20, 1 << 50} {
		batches = append(batches, logtest.EncodeBatch(t, 0, []kmsg.Record{{Value: []byte("wanted")}}, func(b *kmsg.RecordBatch) { b.FirstOffset = offset }))
		want = append(want, fmt.Sprint("0:", offset))
	}
	stored, err := b.Import(t.Context(), []queentype.ImportItem{{Partition: enginetest.At("t", 0), End: 1 << 51, Batches: bytes.Join(batches, nil)}})
	must(t, err)
	must(t, stored[0].Err)

	for _, order := range []Order{ByPartition, OldestFirst, NewestFirst} {
		if order == NewestFirst {
			slices.Reverse(want)
		}
		e := &counted{Engine: b.Engine}
		q := BrowseQuery{Queue: "t", Order: order, Contains: "wanted"}
		if got, page := browse(t, e, q); !slices.Equal(got, want) || page.Next != nil || e.fetches > 300 {
			t.Fatalf("order %d: %v after %d reads, next %v; want %v", order, got, e.fetches, page.Next, want)
		}
		q.Limit = 1
		if !slices.Equal(follow(t, e, q), want) {
			t.Errorf("order %d: small pages have %v, want %v", order, follow(t, e, q), want)
		}
	}
}

func TestMergedOrdersReadTheObjectsOfAllPartitionsAtOnce(t *testing.T) {
	t.Parallel()
	s := enginetest.WriteSpread(t)
	for name, q := range map[string]BrowseQuery{
		"oldest": {Order: OldestFirst}, "newest": {Order: NewestFirst}, "since": {Order: OldestFirst, Since: time.UnixMilli(1)},
	} {
		t.Run(name, func(t *testing.T) {
			q.Queue = "q"
			page, err := New(Config{Engine: s.OpenHeld(t).Engine}).As(t.Context(), nil).Browse(t.Context(), q)
			if err != nil || len(page.Messages) != 2*enginetest.SpreadPartitions {
				t.Errorf("%+v, %v", page, err)
			}
		})
	}
}
