package schedule

import (
	"testing"
	"time"
)

func TestWritesThatDoNotFitAreLeftToAScan(t *testing.T) {
	f, limits := newFixture(t, Selection{}), defaultLimits
	scans := Scans{Began: f.now()}
	for p := range partition(2 * limits.written) {
		f.write(p)
	}
	f.want("ready", f.Ready(), limits.written)
	f.want("a pop could park without a scan", f.Fresh(scans, time.Hour, f.now()), false)
	f.lease(1)
	f.want("a full set is scanned at once", f.NeedsPage(scans, time.Hour, false, f.now()), false)
	f.lease(limits.written - limits.rescan)
	f.want("a set that is running out is", f.NeedsPage(scans, time.Hour, false, f.now()), true)
}

func TestScanForgetsPartitionsThatAnotherBrokerHasFinished(t *testing.T) {
	f := newFixture(t, Selection{})
	const finished, written, stillLeased = 1, 2, 3
	f.write(finished, written, stillLeased)
	f.lease(3)
	f.write(written)
	began := f.now()
	f.FoundLater(stillLeased, time.Hour, 0, began, f.now())
	f.ScanEnded(began, f.now())
	f.wantOrder("after the scan", written)
	f.pass(time.Hour)
	f.wantOrder("after the leases", written, stillLeased)
}

// Scans for parked pops take a limited share of the database's time.
func TestScanIntervalGrowsWithScanCost(t *testing.T) {
	const every, ms = 5 * time.Second, time.Millisecond
	f := newFixture(t, Selection{})
	f.pop(1, time.Hour).Next(Facts{Fresh: true}, f.now())
	for _, c := range []struct {
		scans           Scans
		since           time.Duration
		newQueues, want bool
	}{
		{Scans{Cost: ms}, every, false, true},
		{Scans{Cost: ms}, every - ms, false, false},
		{Scans{Cost: ms}, ScanPauseFactor * ms, true, true},
		{Scans{Cost: ms}, (ScanPauseFactor - 1) * ms, true, false},
		{Scans{Cost: time.Second}, every, false, false},
		{Scans{Cost: time.Second}, ScanIntervalMax, false, true},
		{Scans{Cost: ms, Paging: true}, 0, false, true},
		{Scans{Cost: ms, Drops: 1}, 0, false, true},
	} {
		c.scans.Began = f.time.Add(-c.since)
		if got := f.NeedsPage(c.scans, every, c.newQueues, f.time); got != c.want {
			t.Errorf("%+v: the set needs a page: %t", c, got)
		}
	}
	f.want("a costly scan within its interval is fresh", f.Fresh(Scans{Began: f.time.Add(-2 * every), Cost: time.Hour}, every, f.time), true)
}

func TestBacklogOfALimitedQueueLeavesRoomForOtherQueues(t *testing.T) {
	const big, small, free = 1, 2, 3
	f, limits := newFixture(t, Selection{ByLabel: true}), defaultLimits
	waiting := f.pop(limits.written, 0)
	f.find(big*perQueue, ReadyMax+1)
	refused := f.take(5)
	refused.Limited(big*perQueue, f.now())
	refused.Limited(small*perQueue, f.now())
	refused.End(f.now())
	for i := range partition(2 * limits.written) {
		f.write(big*perQueue+2*ReadyMax+i, small*perQueue+i, free*perQueue+i)
	}
	f.want("ready by queue", []int{f.readyIn(big), f.readyIn(small), f.readyIn(free)}, []int{ReadyMax + 1, limits.held, limits.written})
	waiting.Next(Facts{}, f.now())
	f.want("the next step of a held pop", waiting.Next(Facts{}, f.now()).Action, Scan)
	waiting.Leave(false, f.now())
	f.want("the dropped partitions are scanned for", f.NeedsPage(Scans{Began: f.time}, time.Hour, false, f.now()), true)
	f.want("a full set reads", []bool{f.PageQueue(big, false), f.PageQueue(free, false)}, "[false true]")

	f.take(ReadyMax)
	scans := Scans{Drops: f.Drops()}
	f.want("a set with room reads", f.PageQueue(big, true), true)
	f.want("a scan that has resumed a queue is complete", f.Complete(scans), false)
}
