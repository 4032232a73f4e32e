//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestIdleShareFetchOfManyPartitionsRarelyReadsTheirState(t *testing.T) {
	t.Parallel()
	const group, partitions = "idle-share-group", 1000
	link, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db, func(c *queen.Config) { c.WatchFor = time.Hour })
	e.StartTasks(e.Background.Names()...)
	other := enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", partitions)
	r := queentype.ShareFetchRequest{Consumer: queentype.ShareConsumer{Group: group, Member: "m"}, MaxRecords: 10, MaxBytes: 1000}
	for n := range int32(partitions) {
		r.Partitions = append(r.Partitions, enginetest.At("t", n))
	}
	fetch := func() (acquired int) {
		got, err := e.ShareFetch(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range got.Partitions {
			acquired += len(p.Acquired)
		}
		return acquired
	}
	// The first wait is over before the states are read, as any wait can be on a busy machine.
	for _, r.MaxWait = range []time.Duration{time.Nanosecond, 500 * time.Millisecond} {
		poll.Until(t, "a fetch makes no call for its group", func() bool {
			calls := link.Watch(group)
			return fetch() == 0 && calls() == 0
		})
	}
	enginetest.AppendBatch(t, other, enginetest.At("t", 700), enginetest.KafkaBatch(t, 1))
	r.MaxWait = time.Minute
	if got := fetch(); got != 1 {
		t.Errorf("%d ranges were acquired after another broker's write, want 1", got)
	}
}
