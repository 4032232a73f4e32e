package timer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/writer"
	"queenmq/store"
	"queenmq/store/delay"
)

// A queue with at least 1/backlogShare of a full batch is isolated.
const backlogShare = 4

// isolatedQueues are the queues that the shared poll skips, because each has its own goroutine.
type isolatedQueues struct {
	wg sync.WaitGroup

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
func (svc *Scheduler) isolate(ctx context.Context, queue string) {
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

func (svc *Scheduler) drain(ctx context.Context, queue string) {
	logError := dbcall.ErrorLogger(svc.log, fmt.Sprintf("fire timers of queue %q", queue))
	for ctx.Err() == nil {
		p := pass{Scheduler: svc, queue: queue, bursts: map[int64]*cursor{}}
		p.run(ctx)
		fault := svc.publisher.EndPass(queue, p.Err)
		switch {
		case errors.Is(p.Err, writer.ErrQueueChanged):
			delay.Sleep(ctx, writer.SharedWait)
		case fault:
			delay.Sleep(ctx, pollInterval)
		case p.Err != nil && ctx.Err() == nil:
			logError(p.Err)
			delay.Sleep(ctx, pollInterval)
		case p.taken:
			delay.Sleep(ctx, pollInterval) // leave the queue to the other broker
		default:
			return
		}
	}
}
