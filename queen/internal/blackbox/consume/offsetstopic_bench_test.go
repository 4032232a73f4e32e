package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// BenchmarkOffsetsTopicRound measures a round with groups that have committed nothing or everything since the last one.
func BenchmarkOffsetsTopicRound(b *testing.B) {
	must := func(_ any, err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	for _, size := range []struct{ partitions, groups int }{{100, 10}, {1000, 10}, {10_000, 10}} {
		e := enginetest.Open(b, storetest.Isolated(b))
		must(e.CreateQueue(b.Context(), queentype.NewQueue{Name: queentype.OffsetsTopic, Partitions: 1, Options: queentype.TopicOptions()}))
		must(e.CreateQueue(b.Context(), queentype.NewQueue{Name: "orders", Partitions: size.partitions, Options: queentype.TopicOptions()}))
		cursors := make([]queentype.Cursor, size.partitions)
		commit := func() {
			for p := range cursors {
				cursors[p] = cursorAt("orders", int32(p), 0)
			}
			for g := range size.groups {
				must(e.CommitOffsets(b.Context(), fmt.Sprint("group-", g), store.Fence{}, cursors))
			}
		}
		svc := e.OffsetsTopic.Copy()
		svc.FillOffsetsTopic(func(*queentype.Queue) bool { return true }, func(map[int64][]byte) []byte { return nil })
		svc.ReadFor(time.Hour)
		commit()
		must(nil, svc.Round(b.Context()))
		for _, changed := range []string{"none", "all"} {
			b.Run(fmt.Sprintf("offsets=%d/changed=%s", size.partitions*size.groups, changed), func(b *testing.B) {
				for b.Loop() {
					if changed == "all" {
						b.StopTimer()
						commit()
						b.StartTimer()
					}
					must(nil, svc.Round(b.Context()))
				}
			})
		}
	}
}
