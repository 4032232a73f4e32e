package outbox

import (
	"context"
	"errors"
	"fmt"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	// A queue with at least 1/backlogShare of a full batch is isolated.
	backlogShare = 16
	// A failed partition is retried after at most so many batches for other partitions.
	passBatchesMax = 16
)

// backlogged returns the queues whose rows would keep those of other queues waiting.
func backlogged(batch store.OutboxBatch) (queues []string) {
	if batch.Next.CaughtUp() {
		return nil
	}
	rows := map[string]int{}
	for i := range batch.Rows {
		rows[batch.Rows[i].Queue]++
	}
	for queue, n := range rows {
		if n*backlogShare >= len(batch.Rows) {
			queues = append(queues, queue)
		}
	}
	return queues
}

// drainIsolated publishes the rows of one queue until it has caught up, and returns its position.
func (svc *Service) drainIsolated(ctx context.Context, q store.OutboxQuery) store.OutboxQuery {
	logError := dbcall.ErrorLogger(svc.cfg.Log, fmt.Sprintf("publish outbox rows to queue %q", q.Queues[0]))
	backoff, retries := delay.Backoff{Min: pollMin, Max: retryMax}, 0
	for !q.After.CaughtUp() && ctx.Err() == nil && svc.cfg.Active() {
		p := pass{Service: svc, query: q}
		q.After = p.run(ctx)
		fault := svc.publisher.EndPass(q.Queues[0], p.Err)
		if p.Err == nil {
			retries = 0
			continue
		}
		pause := backoff.Delay(retries)
		if !fault && pause == retryMax && ctx.Err() == nil && !errors.Is(p.Err, queentype.ErrClosing) && !errors.Is(p.Err, queentype.ErrMirrored) {
			logError(p.Err) // brief contention is normal
		}
		if p.Batches < passBatchesMax {
			delay.Sleep(ctx, pause)
		}
		retries++
	}
	svc.publisher.EndPass(q.Queues[0], nil) // another broker may have taken over
	return q
}

// pass publishes one batch of an isolated queue. If a partition fails, the pass reads on for the
// other partitions.
type pass struct {
	*Service
	writer.PublishPass
	query store.OutboxQuery
	queue *catalog.Queue // with count, determines the partition of each row
	count int
}

// run returns the cursor for the next pass.
func (p *pass) run(ctx context.Context) store.OutboxCursor {
	first, goOn := p.batch(ctx)
	if p.Err == nil || len(first.Rows) == 0 {
		return first.Next
	}
	next := first.Next.Rewind(first.Rows[0].ID)
	for goOn && !p.query.After.CaughtUp() && p.Batches < passBatchesMax {
		_, goOn = p.batch(ctx)
	}
	return next
}

// batch reads and publishes the next rows, and reports whether later rows may follow them.
func (p *pass) batch(ctx context.Context) (read store.OutboxBatch, goOn bool) {
	p.publisher.AcquireSlot()
	defer p.publisher.ReleaseSlot()
	read, err := p.read(ctx, p.query)
	p.query.After = read.Next
	var shares []*share
	if err == nil && len(read.Rows) > 0 {
		shares, err = p.route(ctx, read.Epoch, read.Rows)
	}
	if err != nil {
		p.Err = err
		return read, false
	}
	if len(shares) == 0 {
		return read, true
	}
	if s := shares[0]; p.queue == nil {
		p.queue, p.count = s.Partition.Queue, s.count
	} else if p.queue != s.Partition.Queue || p.count != s.count {
		return read, false // the held rows may now belong to other partitions
	}
	appendShares := func(shares []*share, wait bool) { p.appendShares(ctx, read.Epoch, shares, wait) }
	return read, writer.PublishBatch(&p.PublishPass, shares, appendShares, func(s *share) bool {
		return !failsQueue(s.Err) && ctx.Err() == nil
	})
}

// failsQueue reports whether the error of a partition applies to the queue's other partitions too.
func failsQueue(err error) bool {
	return errors.Is(err, writer.ErrQueueChanged) || errors.Is(err, store.ErrOutboxChanged) || errors.Is(err, store.ErrStorageFull)
}
