//go:build long

package storage_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A single broker postpones an expensive poll until another broker joins.
func TestPollIsDueWhenBrokerJoins(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	var was reader.Membership
	f := func(what string, want bool) {
		t.Helper()
		if changed := e.Reader.MembershipChanged(t.Context(), &was); changed != want {
			t.Errorf("%s: due %v, want %v", what, changed, want)
		}
	}
	f("the first time", true)
	f("no broker joined", false)
	refresh := func() { // refresh the membership, as a heartbeat does
		t.Helper()
		if err := e.Brokers.Round(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	resume := sync.OnceFunc(e.Brokers.ExpireLease()) // a heartbeat would discover the peer too early
	defer resume()
	other := enginetest.Open(t, storetest.OpenConfig(t, db.Config()))
	f("another came", true)
	f("peer not discovered yet", false) // still the single-broker pause
	resume()
	refresh()
	f("peer discovered", true)
	f("peer unchanged", false)
	if err := other.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	refresh()
	f("it went", true)
	f("peer has left", false)
}

// Records deleted by another broker are served from the cache until the next poll, or for
// WatchFor if polls fail.
func TestCacheSeesRemoteRecordDeletion(t *testing.T) {
	t.Parallel()
	f := func(name string, wantReads float64, change func(*queen.Config)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			e := enginetest.Open(t, db, change)
			enginetest.CreateTopic(t, e, "t", 1)
			for range 4 {
				enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1))
			}
			read := func() error { // never waits
				t.Helper()
				results, err := e.Read(t.Context(), queentype.ReadRequest{
					Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: 1, MaxBytes: 1, CurrentEpoch: -1, LastFetchedEpoch: -1}},
					MaxBytes: 1,
				})
				if err != nil {
					t.Fatal(err)
				}
				if results[0].Err == nil && len(results[0].Batches) != 1 {
					t.Fatalf("%d batches, want one", len(results[0].Batches))
				}
				return results[0].Err
			}
			if err := read(); err != nil || e.StoreReads(t) != 0 {
				t.Fatalf("%v; the database was queried %v times by a single broker", err, e.StoreReads(t))
			}
			other := enginetest.Open(t, storetest.OpenConfig(t, db.Config()))
			if err := e.Brokers.Round(t.Context()); err != nil {
				t.Fatal(err)
			}
			for range 20 {
				if err := read(); err != nil {
					t.Fatal(err)
				}
			}
			if n := e.StoreReads(t); wantReads > 0 && n != wantReads {
				t.Errorf("20 reads asked the database %v times, want %v", n, wantReads)
			}
			if got := other.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("t", 0), Before: 3}})[0]; got.Err != nil {
				t.Fatal(got.Err)
			}
			poll.Until(t, "the deleted record is out of range", func() bool {
				err := read()
				if err != nil && !errors.Is(err, queentype.ErrOffsetOutOfRange) {
					t.Fatal(err)
				}
				return err != nil
			})
		})
	}
	f("by the poll", 1, func(c *queen.Config) { c.WatchFor = time.Hour })
	f("without a poll", 0, func(c *queen.Config) { c.PollMax, c.WatchFor = time.Hour, 2*time.Second })
}
