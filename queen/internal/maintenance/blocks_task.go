package maintenance

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"queenmq/queen/internal/task"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	// blockPauseFactor is the ratio of the pause after a visit to its duration, if none of the block's partitions
	// had changed. With all changed there is no pause, so a task keeps up with any load.
	blockPauseFactor = 9
	pauseMax         = 5 * time.Second
	// retryAfter is when a visit is repeated that has failed or not ended.
	retryAfter = time.Minute
	// Blocks with changes go first, so that rechecks of a large backlog do not delay them. One visit in
	// oldestShare ignores that, so that no block waits for ever.
	oldestShare = 4
)

// afterDeletion lists the tasks that depend on log starts.
var afterDeletion = []store.BlockTask{store.TaskShare, store.TaskCount}

// BlockTask is one kind of background work.
type BlockTask struct {
	Name  store.BlockTask
	Every time.Duration // pause between rounds, and so the least time between two visits to a block
	Visit func(context.Context, store.Block) (BlockOutcome, error)
}

// BlockOutcome is the result of a visit. The zero value leaves the block alone until it changes.
type BlockOutcome struct {
	Changed int // partitions in which the visit had work
	// Waiting asks for further visits at doubling intervals, because work may arise without a report.
	Waiting bool
	in      *time.Duration
}

// DueIn asks for a visit after d at the latest.
func (o *BlockOutcome) DueIn(d time.Duration) {
	if o.in == nil || d < *o.in {
		o.in = new(max(d, 0))
	}
}

func (svc *Blocks) periodic(t BlockTask) task.Task {
	pause, visit := t.Every, t.Visit
	var failedAt time.Time
	t.Visit = func(ctx context.Context, b store.Block) (BlockOutcome, error) {
		o, err := visit(ctx, b)
		if err != nil {
			failedAt = time.Now()
		}
		return o, err
	}
	return task.Task{
		Name: "block_" + string(t.Name), Every: t.Every, Pause: func() time.Duration { return pause },
		// The rounds after a failure leave its block out until retryAfter, so their success proves nothing.
		MidPass: func() bool { return time.Since(failedAt) < 2*retryAfter },
		Round: func(ctx context.Context) error {
			more, err := svc.round(ctx, t, delay.Sleep)
			pause = t.Every
			if more && err == nil {
				pause = 0
			}
			return err
		},
	}
}

// round visits the blocks that were due at its start, taking the queues in turn. It stops after t.Every, so
// that a backlog in one queue does not delay the others, and then reports more.
func (svc *Blocks) round(ctx context.Context, t BlockTask, pause func(context.Context, time.Duration) error) (more bool, failure error) {
	queues := *svc.queues.Load()
	if len(queues) == 0 {
		return false, nil
	}
	now, queues, err := svc.cfg.DB.BlocksDue(ctx, queues, t.Name)
	if err != nil {
		return false, err
	}
	for began := time.Now(); len(queues) > 0 && time.Since(began) < t.Every && ctx.Err() == nil; {
		var left []int64
		for _, queue := range queues {
			rest, err := svc.visit(ctx, t, queue, now)
			if err == nil {
				left = append(left, queue)
				_ = pause(ctx, rest) // the outer loop checks ctx
			} else if !errors.Is(err, errNoneDue) {
				failure = cmp.Or(failure, err)
			}
		}
		queues = left
	}
	return len(queues) > 0, failure
}

var errNoneDue = errors.New("no block is due")

// visit runs a task in a queue's next block, and returns the pause that is due after it.
func (svc *Blocks) visit(ctx context.Context, t BlockTask, queue int64, dueAt time.Time) (pause time.Duration, err error) {
	began := time.Now()
	b, err := svc.cfg.DB.TakeBlock(ctx, queue, t.Name, dueAt, retryAfter, rand.IntN(oldestShare) > 0)
	if errors.Is(err, store.ErrNotFound) {
		return 0, errNoneDue
	}
	if err != nil {
		return 0, err
	}
	o, err := t.Visit(ctx, b)
	if t.Name == store.TaskRetention && o.Changed > 0 {
		err = cmp.Or(err, svc.cfg.DB.MarkBlocks(ctx, queue, afterDeletion, map[int]int{b.From / store.BlockSize: o.Changed}))
	}
	if err != nil {
		return 0, err
	}
	if o.Waiting {
		o.DueIn(max(b.Quiet, t.Every))
	}
	unchanged := time.Duration(max(store.BlockSize-b.Changes-o.Changed, 0))
	pause = time.Since(began) * blockPauseFactor * time.Duration(svc.cfg.Brokers()) * unchanged / store.BlockSize
	return min(pause, pauseMax), svc.cfg.DB.FinishBlock(ctx, b, o.in)
}
