//go:build long

package consume_test

import (
	"slices"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

const listeners = ` FROM pg_stat_activity WHERE datname = current_database() AND (query LIKE 'LISTEN%' OR query = ';') AND state = 'idle'`

func neverPolls(c *queen.Config) {
	c.PollMin, c.PollMax, c.WatchFor = time.Hour, time.Hour, 4*time.Hour
}

func TestWaitingFetchLearnsOfAnotherBrokersWriteWithoutAPoll(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db, neverPolls), enginetest.Open(t, storetest.Open(t, db), neverPolls)
	enginetest.PushOne(t, a, "q", "first")
	for offset := range int64(2) {
		poll.Until(t, "both brokers listen", func() bool { return enginetest.Query[int](t, db, `SELECT count(*)`+listeners) == 2 })
		fetched := make(chan []queentype.Fetched)
		go func() {
			got, err := b.Fetch(t.Context(), queentype.FetchRequest{
				Items: []queentype.FetchItem{{Queue: "q", Offset: offset + 1, MaxBytes: 1000}}, MinBytes: 1, MaxBytes: 1000, MaxWait: 2 * time.Minute,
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

// awaitWrite starts a read of partitions from to below to of the topic "t". The result waits for it, and
// returns the partitions that have records.
func awaitWrite(t *testing.T, e *enginetest.Broker, from, to int32) func() []int32 {
	t.Helper()
	r := queentype.ReadRequest{MinBytes: 1, MaxBytes: 1 << 20, MaxWait: time.Minute}
	for n := from; n < to; n++ {
		r.Items = append(r.Items, queentype.ReadItem{Partition: enginetest.At("t", n), MaxBytes: 1000, CurrentEpoch: -1, LastFetchedEpoch: -1})
	}
	done := make(chan []queentype.ReadAnswer, 1)
	go func() {
		got, _ := e.Read(t.Context(), r) // a failed read has no records
		done <- got
	}()
	e.UntilWaiting(t)
	return func() (written []int32) {
		for i, a := range <-done {
			if len(a.Batches) > 0 {
				written = append(written, from+int32(i))
			}
			a.Release()
		}
		return written
	}
}

func TestHintsMakeABrokerPollOnlyTheWrittenPartitionsThatItReads(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db, neverPolls), enginetest.Open(t, storetest.Open(t, db), neverPolls)
	enginetest.CreateTopic(t, a, "t", 220)
	poll.Until(t, "both brokers get hints", func() bool { return a.Reader.Listening() && b.Reader.Listening() })
	// A broker that starts to listen causes a poll of everything, which may fall into the first attempts.
	next := int32(220)
	poll.Until(t, "a write to one watched partition causes a poll of one", func() bool {
		next--
		written, before := awaitWrite(t, b, 20, next+1), b.Reader.Polled()
		for _, n := range []int32{0, 1, 2, next} {
			enginetest.AppendBatch(t, a, enginetest.At("t", n), enginetest.KafkaBatch(t, 1))
		}
		if got := written(); !slices.Equal(got, []int32{next}) || next < 200 {
			t.Fatalf("attempt %d: the read has records of %v, after polls of %d partitions", 220-next, got, b.Reader.Polled()-before)
		}
		poll.Until(t, "the poll has ended", func() bool { return b.Reader.Polled() > before })
		return b.Reader.Polled() == before+1
	})
}

func TestWritesAreHintedAroundAShutdown(t *testing.T) {
	t.Parallel()
	const partitions = 10_000 // with hints, their polls are further apart than a read waits
	db, longWatch := storetest.Isolated(t), func(c *queen.Config) { c.WatchFor = 4 * time.Hour }
	reader, first, last := enginetest.Open(t, db, longWatch), enginetest.Open(t, storetest.Open(t, db)), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, reader, "t", partitions)
	poll.Until(t, "all brokers get hints", func() bool { return reader.Reader.Listening() && first.Reader.Listening() && last.Reader.Listening() })
	written := awaitWrite(t, reader, 1, partitions)
	poll.Until(t, "the new watches were polled", func() bool { return reader.Reader.Polled() >= partitions-1 })
	for began := time.Now(); time.Since(began) < 2*time.Second; { // so that the topic's hints are no longer urgent
		enginetest.AppendBatch(t, first, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
	}
	enginetest.AppendBatch(t, first, enginetest.At("t", 1), enginetest.KafkaBatch(t, 1))
	if err := first.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := written(); !slices.Equal(got, []int32{1}) {
		t.Fatalf("after the writer has stopped, the read has records of %v, want partition 1", got)
	}

	written, before := awaitWrite(t, reader, 2, partitions), reader.Reader.Polled()
	if err := reader.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the last broker takes itself for alone", func() bool { return !last.Reader.Listening() && reader.Reader.Polled() > before })
	enginetest.AppendBatch(t, last, enginetest.At("t", 2), enginetest.KafkaBatch(t, 1))
	if got := written(); !slices.Equal(got, []int32{2}) {
		t.Errorf("while its broker drains, the read has records of %v, want partition 2", got)
	}
}

func TestAWriteWhoseHintIsLostIsFoundByThePoll(t *testing.T) {
	t.Parallel()
	link, db := enginetest.OpenThroughProxy(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, a, "t", 220)
	poll.Until(t, "both brokers get hints", func() bool { return a.Reader.Listening() && b.Reader.Listening() })
	written := awaitWrite(t, b, 0, 220)
	poll.Until(t, "the new watches were polled", func() bool { return b.Reader.Polled() >= 220 })
	link.Delay(t, "queen_written_")
	enginetest.AppendBatch(t, a, enginetest.At("t", 200), enginetest.KafkaBatch(t, 1))
	// The lookup updates the cached log end before the poll does.
	if _, err := b.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: enginetest.At("t", 200), Timestamp: queentype.AtEnd, CurrentEpoch: -1}}); err != nil {
		t.Fatal(err)
	}
	if got := written(); !slices.Equal(got, []int32{200}) {
		t.Errorf("the read has records of %v, want partition 200", got)
	}
}
