package consume_test

import (
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

const listeners = ` FROM pg_stat_activity WHERE datname = current_database() AND (query LIKE 'LISTEN%' OR query = ';') AND state = 'idle'`

//tier:gate
func TestWaitingFetchLearnsOfAnotherBrokersWriteWithoutAPoll(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	neverPolls := func(c *queen.Config) { c.PollMin, c.PollMax, c.WatchFor = time.Hour, time.Hour, 4*time.Hour }
	a, b := enginetest.Open(t, db, neverPolls), enginetest.Open(t, storetest.Open(t, db), neverPolls)
	enginetest.PushOne(t, a, "q", "first")
	for offset := range int64(2) {
		poll.Until(t, "both brokers listen", func() bool { return enginetest.Query[int](t, db, `SELECT count(*)`+listeners) == 2 })
		fetched := make(chan []queen.Fetched)
		go func() {
			got, err := b.Fetch(t.Context(), queen.FetchRequest{
				Items: []queen.FetchItem{{Queue: "q", Offset: offset + 1, MaxBytes: 1000}}, MinBytes: 1, MaxBytes: 1000, MaxWait: 2 * time.Minute,
			})
			if err != nil {
				t.Error(err)
			}
			fetched <- got
		}()
		b.UntilWaiting(t)
		enginetest.PushOne(t, a, "q", string(rune('a'+offset)))
		if got := <-fetched; len(got) != 1 || len(got[0].Messages) != 1 {
			t.Fatalf("the fetch got %+v", got)
		}
		// Anyone may notify, and the listeners return after losing their connections.
		enginetest.Query[int](t, db, `SELECT count(pg_notify(substr(query, 8), 'x not-a-number'))`+listeners+` AND query <> ';'`)
		enginetest.Query[int](t, db, `SELECT count(pg_terminate_backend(pid, 60000))`+listeners+` AND $1`, offset == 0)
	}
}

//tier:gate
func TestFetchOfManyPartitionsFollowsTheFeed(t *testing.T) {
	t.Parallel()
	const partitions = 220
	db := storetest.Isolated(t)
	slowMarks := func(c *queen.Config) { c.WatchFor = 4 * time.Hour }
	a, b := enginetest.Open(t, db, slowMarks), enginetest.Open(t, storetest.Open(t, db), slowMarks)
	enginetest.CreateTopic(t, a, "t", partitions)
	r := queen.ReadRequest{MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 2 * time.Minute}
	for n := range partitions {
		r.Items = append(r.Items, queen.ReadItem{Partition: enginetest.At("t", int32(n)), MaxBytes: 1000, CurrentEpoch: -1, LastFetchedEpoch: -1})
	}
	high := make(chan int64)
	go func() {
		got, err := b.Read(t.Context(), r)
		if err != nil {
			t.Error(err)
			close(high)
			return
		}
		high <- got[200].HighWatermark
	}()
	poll.Until(t, "no partition is polled by itself", func() bool { return b.Reader.LeftToFeed() == partitions })
	if got := a.Push(t.Context(), []queen.Message{enginetest.Msg("t", "200", "id", "1")})[0]; got.Err != nil {
		t.Fatal(got.Err)
	}
	if got := <-high; got != 1 {
		t.Errorf("the high watermark is %d, want 1", got)
	}
}
