package outbox

import (
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

const (
	batchRowsMax = 2000

	pollMin     = 4 * time.Millisecond
	pollBusyMax = 25 * time.Millisecond
	pollPerRow  = 150 * time.Microsecond
	pollIdleMax = 100 * time.Millisecond
	pollUnused  = 500 * time.Millisecond
	unusedAfter = time.Hour
	retryMax    = time.Second

	// Rows that a restore copies in beside a running broker carry foreign transaction ids, so
	// only a full scan finds them. Full scans take at most 1/fullScanShare of the time.
	fullScanEvery = time.Minute
	fullScanShare = 1000
)

// pollPause returns the pause after a poll that emptied the outbox. idle is the time since the
// last row. Heavy load lengthens the pause, because larger batches cost PostgreSQL less.
//
// NOTIFY is not used because it would serialize the application's commits, and rules out
// PREPARE TRANSACTION.
func pollPause(rows int, idle time.Duration) time.Duration {
	switch {
	case rows > 0:
		return min(pollMin+time.Duration(rows)*pollPerRow, pollBusyMax)
	case idle > unusedAfter:
		return pollUnused
	default:
		return min(pollMin+idle/20, pollIdleMax)
	}
}

// Run publishes committed rows until ctx ends.
func (svc *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	logError := dbcall.ErrorLogger(svc.cfg.Log, "read outbox")
	rejoined := make(chan store.OutboxQuery)
	var shared store.OutboxQuery // skips the isolated queues
	var lastRow, nextFullScan time.Time
	for pause := pollIdleMax; ; {
		select {
		case <-ctx.Done():
			return
		case q := <-rejoined:
			shared.Queues = slices.DeleteFunc(shared.Queues, func(name string) bool { return name == q.Queues[0] })
			shared.After = shared.After.Merge(q.After)
		case <-time.After(pause):
		}
		if !svc.cfg.Active() {
			shared.After, pause = store.OutboxCursor{}, pollUnused
			continue
		}
		began := time.Now()
		fullScan := shared.After.CaughtUp() && began.After(nextFullScan)
		if fullScan {
			shared.After = store.OutboxCursor{}
		}
		read, err := svc.read(ctx, shared)
		if fullScan || nextFullScan.IsZero() {
			nextFullScan = began.Add(max(fullScanEvery, fullScanShare*time.Since(began)))
		}
		shared.After = read.Next
		if err != nil {
			pause = pollUnused
			if ctx.Err() == nil {
				logError(err)
			}
			continue
		}
		isolate := svc.appendBatch(ctx, read)
		for _, queue := range backlogged(read) {
			isolate[queue] = true
		}
		for queue := range isolate {
			shared.Queues = append(shared.Queues, queue)
			q := store.OutboxQuery{After: read.Next.Rewind(read.Rows[0].ID), Queues: []string{queue}, Only: true}
			wg.Go(func() {
				select {
				case rejoined <- svc.drainIsolated(ctx, q):
				case <-ctx.Done():
				}
			})
		}
		if len(read.Rows) > 0 {
			lastRow = time.Now()
		}
		pause = 0
		if read.Next.CaughtUp() {
			pause = pollPause(len(read.Rows), time.Since(lastRow))
		}
	}
}

func (svc *Service) read(ctx context.Context, q store.OutboxQuery) (store.OutboxBatch, error) {
	q.RowsMax, q.BytesMax, q.HeadersMax = batchRowsMax, svc.cfg.BatchBytesMax, model.HeadersMax
	return svc.cfg.DB.ReadOutbox(ctx, q)
}
