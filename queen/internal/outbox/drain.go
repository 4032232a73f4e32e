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
	retryMax     = time.Second

	// Rows that a restore copies in beside a running broker carry foreign transaction ids, so
	// only a full scan finds them. Full scans take at most 1/fullScanShare of the time.
	fullScanEvery = time.Minute
	fullScanShare = 1000
)

// poller is the state of the shared poll.
type poller struct {
	*Service
	shared       store.OutboxQuery // skips the isolated queues
	pace         pace
	pause        time.Duration
	nextFullScan time.Time

	isolated sync.WaitGroup
	rejoined chan store.OutboxQuery // capacity 1: the position of an isolated queue that has caught up
}

// Task publishes committed rows.
func (svc *Service) Task() task.Task {
	p := &poller{Service: svc, pause: pollIdleMax, rejoined: make(chan store.OutboxQuery, 1)}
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
	began, notifications := time.Now(), int(p.notifications.Swap(0))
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
			p.wakePoll()
		})
	}
	now := time.Now()
	p.pace.observe(now, len(read.Rows), notifications)
	p.busy.Store(p.pace.busy)
	p.used.Store(read.Used || p.used.Load())
	p.pause = 0
	if read.Next.CaughtUp() {
		p.pause = p.pace.pause(now, len(read.Rows))
	}
	return p.publisher.Fault()
}

func (svc *Service) read(ctx context.Context, q store.OutboxQuery) (store.OutboxBatch, error) {
	q.RowsMax, q.BytesMax, q.HeadersMax = batchRowsMax, svc.cfg.BatchBytesMax, queentype.HeadersMax
	return svc.cfg.DB.ReadOutbox(ctx, q)
}
