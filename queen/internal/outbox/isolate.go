package outbox

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/queen/internal/model"
	"queenmq/store"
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
		p := pass{Service: svc, query: q, held: map[int64]bool{}}
		q.After = p.run(ctx)
		if p.err == nil {
			retries = 0
			continue
		}
		pause := backoff.Delay(retries)
		if pause == retryMax && ctx.Err() == nil && !errors.Is(p.err, model.ErrClosing) && !errors.Is(p.err, model.ErrMirrored) {
			logError(p.err) // brief contention is normal
		}
		if p.batches < passBatchesMax {
			delay.Sleep(ctx, pause)
		}
		retries++
	}
	return q
}

// pass publishes one batch of an isolated queue. If a partition fails, the pass reads on for the
// other partitions, and holds back all later rows of the failed one to keep their order.
type pass struct {
	*Service
	query   store.OutboxQuery
	held    map[int64]bool // by partition id
	queue   *catalog.Queue // with count, determines the partition of each row
	count   int
	batches int   // that had rows to publish
	err     error // the last failure
}

// run returns the cursor for the next pass.
func (p *pass) run(ctx context.Context) store.OutboxCursor {
	first, goOn := p.batch(ctx)
	if p.err == nil || len(first.Rows) == 0 {
		return first.Next
	}
	next := first.Next.Rewind(first.Rows[0].ID)
	for goOn && !p.query.After.CaughtUp() && p.batches < passBatchesMax {
		_, goOn = p.batch(ctx)
	}
	return next
}

// batch reads and publishes the next rows, and reports whether later rows may follow them.
func (p *pass) batch(ctx context.Context) (read store.OutboxBatch, goOn bool) {
	p.isolatedSlots <- struct{}{} // granted in order, so queues take turns; the holders return when ctx ends
	defer func() { <-p.isolatedSlots }()
	read, err := p.read(ctx, p.query)
	p.query.After = read.Next
	var shares []*share
	if err == nil && len(read.Rows) > 0 {
		shares, err = p.route(ctx, read.Epoch, read.Rows)
	}
	if err != nil {
		p.err = err
		return read, false
	}
	if len(shares) == 0 {
		return read, true
	}
	if s := shares[0]; p.queue == nil {
		p.queue, p.count = s.partition.Queue, s.count
	} else if p.queue != s.partition.Queue || p.count != s.count {
		return read, false // the held rows may now belong to other partitions
	}
	shares = slices.DeleteFunc(shares, func(s *share) bool { return p.held[s.partition.ID] })
	if len(shares) > 0 {
		p.batches++
	}
	return read, p.append(ctx, read.Epoch, shares)
}

// append stores shares, and holds the partitions that fail. It returns false if the failure is
// not that of a partition.
func (p *pass) append(ctx context.Context, epoch store.OutboxEpoch, shares []*share) bool {
	p.appendShares(ctx, epoch, shares)
	for _, s := range shares {
		if s.err != nil {
			p.appendBundle(ctx, epoch, []*share{s}, len(p.held) == 0) // waits must not add up
		}
		if s.err == nil {
			continue
		}
		p.err, p.held[s.partition.ID] = s.err, true
		if errors.Is(s.err, errQueueChanged) || errors.Is(s.err, store.ErrOutboxChanged) || errors.Is(s.err, store.ErrStorageFull) || ctx.Err() != nil {
			return false
		}
	}
	return true
}
