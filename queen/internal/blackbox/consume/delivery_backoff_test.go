//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestRetryDelaysOfAnOrderedGroup(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	l := enginetest.OpenStoredLog(t, db)
	ctx := t.Context()
	l.Must(enginetest.ErrorOf(l.Configure(ctx, "q", queentype.OptionsPatch{
		RetryLimit: new(9), RetryDelayMs: new(time.Hour.Milliseconds()), RetryBackoff: new(3.0), RetryDelayMaxMs: new(20 * time.Hour.Milliseconds()),
	})))
	enginetest.PushTo(t, l.Broker, "q", "p", 1)
	pop := queentype.PopRequest{Queue: "q", Partition: "p"}
	ageHours := func() float64 {
		count, err := l.CountQueue(ctx, "q")
		l.Must(err)
		return count.Groups[0].OldestAge.Round(time.Hour).Hours()
	}
	clock := storetest.NewClock(t, db)
	clock.Advance(50 * time.Hour)
	for _, c := range []struct {
		status queentype.AckStatus
		delay  *time.Duration
		hours  int
	}{
		{queentype.AckFailed, nil, 1},
		{queentype.AckFailed, nil, 3},
		{queentype.AckRetry, new(7 * time.Hour), 7},
		{queentype.AckFailed, nil, 9},
		{queentype.AckFailed, new(30 * time.Hour), 30},
		{queentype.AckFailed, nil, 20},
		{queentype.AckFailed, new(time.Duration(0)), 0},
		{queentype.AckRetry, nil, 0},
	} {
		p := enginetest.PopBatch(t, l.Broker, pop)
		l.Must(l.Ack(ctx, []queentype.Ack{{
			TransactionID: p.Messages[0].TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Status: c.status, Delay: c.delay,
		}})[0].Err)
		l.Want(enginetest.Query[int](t, db, `SELECT round(extract(epoch FROM GREATEST(not_before, now()) - now()) / 3600)::integer FROM cursors`), c.hours)
		l.Want(ageHours(), 0)
		clock.Advance(time.Duration(c.hours) * time.Hour)
		partition, err := l.Catalog.PartitionByName(ctx, "q", "p")
		l.Must(err)
		l.ReadySet.OnOffsetMoved("\x01", partition)
	}

	// A message behind the retry was not delayed on purpose.
	enginetest.PushTo(t, l.Broker, "q", "p", 1)
	l.Exec(`UPDATE log_segments SET created_at = created_at - interval '5 hours'`)
	l.Want(ageHours(), 5)
	l.Must(enginetest.ErrorOf(l.Configure(ctx, "q", queentype.OptionsPatch{Merge: true, DelaySeconds: new(4 * 3600)})))
	l.Want(ageHours(), 1)
}
