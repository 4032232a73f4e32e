package timer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

const (
	isolatedBatchesMax = 4 // in flight at once
	// A queue with at least 1/backlogShare of a full batch is isolated.
	backlogShare = 4
	// A failed partition is retried after at most so many batches for other partitions.
	passBatchesMax = 64
)

// isolatedQueues are the queues that the shared poll skips, because each has its own goroutine.
type isolatedQueues struct {
	wg    sync.WaitGroup
	slots chan struct{} // semaphore for their batches

	mu       sync.Mutex
	queues   []string // guarded by mu
	rejoined int      // how often a queue has returned to the shared poll; guarded by mu
}

func (q *isolatedQueues) list() (names []string, rejoined int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.queues), q.rejoined
}

// backlogged returns the queues whose timers in a full batch would keep those of other queues waiting.
func backlogged(due []store.DueTimer) (queues []string) {
	counts, sizes := map[string]int{}, map[string]int{}
	for _, t := range due {
		counts[t.Queue]++
		sizes[t.Queue] += t.Size
	}
	for queue, n := range counts {
		if n >= batchSize/backlogShare || sizes[queue] >= batchBytesMax/backlogShare {
			queues = append(queues, queue)
		}
	}
	return queues
}

// isolate fires a queue's timers apart from the others, until none is due.
func (svc *Service) isolate(ctx context.Context, queue string) {
	q := &svc.isolated
	q.mu.Lock()
	defer q.mu.Unlock()
	if slices.Contains(q.queues, queue) {
		return
	}
	q.queues = append(q.queues, queue)
	q.wg.Go(func() {
		svc.drain(ctx, queue)
		q.mu.Lock()
		defer q.mu.Unlock()
		q.queues = slices.DeleteFunc(q.queues, func(name string) bool { return name == queue })
		q.rejoined++
		svc.wake()
	})
}

func (svc *Service) drain(ctx context.Context, queue string) {
	logError := dbcall.ErrorLogger(svc.log, fmt.Sprintf("fire timers of queue %q", queue))
	for ctx.Err() == nil {
		p := pass{Service: svc, query: store.TimerQuery{Queue: queue}, held: map[int64]bool{}}
		for more := true; more; {
			more = p.batch(ctx) && (p.err == nil || p.batches < passBatchesMax)
		}
		switch {
		case errors.Is(p.err, errQueueChanged):
			delay.Sleep(ctx, sharedWait)
		case p.err != nil && ctx.Err() == nil:
			logError(p.err)
			delay.Sleep(ctx, pollInterval)
		case p.taken:
			delay.Sleep(ctx, pollInterval) // leave the queue to the other broker
		default:
			return
		}
	}
}

// pass goes once through the due timers of an isolated queue. If a partition fails, the pass holds
// back all its later timers to keep their order.
type pass struct {
	*Service
	query   store.TimerQuery // the queue, and the last timer that was read
	held    map[int64]bool   // by partition id
	batches int              // that had timers to fire
	taken   bool             // see share
	err     error            // the last failure
}

// batch fires the next timers, and reports whether the pass goes on.
func (p *pass) batch(ctx context.Context) bool {
	p.isolated.slots <- struct{}{} // granted in order, so queues take turns; the holders return when ctx ends
	defer func() { <-p.isolated.slots }()
	ctx, cancel := context.WithTimeout(ctx, p.cfg.CallTimeout)
	defer cancel()
	due, more, err := p.findDue(ctx, p.query)
	var shares []*share
	if err == nil && len(due) > 0 {
		last := &due[len(due)-1]
		p.query.After, p.query.AfterKey = last.DueAt, last.Key
		shares, err = p.route(ctx, due)
	}
	if err != nil {
		p.err = err
		return false
	}
	shares = slices.DeleteFunc(shares, func(s *share) bool { return p.held[s.partition.ID] })
	if len(shares) > 0 {
		p.batches++
	}
	p.fire(ctx, shares, false)
	for _, s := range shares {
		if s.err != nil {
			p.fire(ctx, []*share{s}, len(p.held) == 0) // waits must not add up
		}
		switch {
		case errors.Is(s.err, errQueueChanged), errors.Is(s.err, model.ErrStorageFull):
			p.err = s.err
			return false
		case s.err != nil:
			p.held[s.partition.ID] = true
			p.err = errors.Join(s.err, p.db.RecordTimerFailure(ctx, s.timers, errorText(s.err)))
		case s.taken:
			p.taken = true
		}
	}
	return more && !p.taken
}
