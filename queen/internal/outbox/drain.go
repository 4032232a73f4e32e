package outbox

import (
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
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

// poller is the state of the shared poll.
type poller struct {
	*Service
	shared                store.OutboxQuery // skips the isolated queues
	pause                 time.Duration
	lastRow, nextFullScan time.Time

	isolated sync.WaitGroup
	rejoined chan store.OutboxQuery // capacity 1: the position of an isolated queue that has caught up
	wake     chan struct{}          // capacity 1: follows each send on rejoined
}

// Task publishes committed rows.
func (svc *Service) Task() task.Task {
	p := &poller{Service: svc, pause: pollIdleMax, rejoined: make(chan store.OutboxQuery, 1), wake: make(chan struct{}, 1)}
	return task.Task{Name: "outbox", Every: pollIdleMax, Round: p.poll, Pause: func() time.Duration { return p.pause }, Wake: p.wake, Stopped: p.isolated.Wait}
}

func (p *poller) poll(ctx context.Context) error {
	for len(p.rejoined) > 0 {
		q := <-p.rejoined
		p.shared.Queues = slices.DeleteFunc(p.shared.Queues, func(name string) bool { return name == q.Queues[0] })
		p.shared.After = p.shared.After.Merge(q.After)
	}
	p.pause = pollUnused
	if !p.cfg.Active() {
		p.shared.After = store.OutboxCursor{}
		return nil
	}
	began := time.Now()
	fullScan := p.shared.After.CaughtUp() && began.After(p.nextFullScan)
	if fullScan {
		p.shared.After = store.OutboxCursor{}
	}
	read, err := p.read(ctx, p.shared)
	if fullScan || p.nextFullScan.IsZero() {
		p.nextFullScan = began.Add(max(fullScanEvery, fullScanShare*time.Since(began)))
	}
	p.shared.After = read.Next
	if err != nil {
		return err
	}
	isolate := p.appendBatch(ctx, read)
	for _, queue := range backlogged(read) {
		isolate[queue] = true
	}
	for queue := range isolate {
		p.shared.Queues = append(p.shared.Queues, queue)
		q := store.OutboxQuery{After: read.Next.Rewind(read.Rows[0].ID), Queues: []string{queue}, Only: true}
		p.isolated.Go(func() {
			select {
			case p.rejoined <- p.drainIsolated(ctx, q):
			case <-ctx.Done():
			}
			select {
			case p.wake <- struct{}{}:
			default:
			}
		})
	}
	if len(read.Rows) > 0 {
		p.lastRow = time.Now()
	}
	p.pause = 0
	if read.Next.CaughtUp() {
		p.pause = pollPause(len(read.Rows), time.Since(p.lastRow))
	}
	return p.publisher.Fault()
}

func (svc *Service) read(ctx context.Context, q store.OutboxQuery) (store.OutboxBatch, error) {
	q.RowsMax, q.BytesMax, q.HeadersMax = batchRowsMax, svc.cfg.BatchBytesMax, queentype.HeadersMax
	return svc.cfg.DB.ReadOutbox(ctx, q)
}
