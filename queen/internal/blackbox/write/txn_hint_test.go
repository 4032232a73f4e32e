package write_test

import (
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Under transaction version 2, the leader adds the partitions, so the coordinator never looks them up.
func TestAMarkerIsHintedByACoordinatorThatHasNotCachedItsPartition(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	neverPolls := func(c *queen.Config) { c.PollMin, c.PollMax, c.WatchFor = time.Hour, time.Hour, 4*time.Hour }
	leader, coordinator := enginetest.Open(t, db, neverPolls), enginetest.Open(t, storetest.Open(t, db), neverPolls)
	poll.Until(t, "both brokers get hints", func() bool { return leader.Reader.Listening() && coordinator.Reader.Listening() })
	q := newTopic(t, leader)
	p := q.producer("x", true)
	for i := range int64(3) {
		p.e = leader
		p.send(0, "a")
		done := make(chan []queentype.ReadAnswer, 1)
		go func() {
			got, _ := leader.Read(t.Context(), queentype.ReadRequest{ // a failed read has no result
				Items:    []queentype.ReadItem{{Partition: q.at(0), Offset: 2 * i, MaxBytes: 1000, CurrentEpoch: -1, LastFetchedEpoch: -1}},
				MinBytes: 1, MaxBytes: 1000, MaxWait: time.Minute, ReadCommitted: true,
			})
			done <- got
		}()
		leader.UntilWaiting(t)
		p.e = coordinator
		p.end(commit)
		got := <-done
		if len(got) != 1 || got[0].LastStable != 2*i+2 {
			t.Fatalf("transaction %d: the read got %+v", i, got)
		}
		got[0].Release()
	}
}
