package maintenance

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/task"
	"queenmq/store"
)

const (
	feedPage     = 10_000 // entries in one step
	feedStepsMax = 5      // of one queue in a round
	idleFactor   = 5      // ratio of the pauses between rounds without and with large queues
)

var (
	afterWrite = []store.BlockTask{store.TaskRetention, store.TaskMerge, store.TaskShare, store.TaskCount}
	afterUse   = []store.BlockTask{store.TaskRetention, store.TaskShare, store.TaskCount}
)

// BlocksConfig configures the service Blocks.
type BlocksConfig struct {
	DB      *store.DB
	Brokers func() int    // returns the number of live brokers
	Every   time.Duration // pause between updates of the schedule
}

// Blocks keeps the schedule and runs the tasks.
type Blocks struct {
	cfg    BlocksConfig
	queues atomic.Pointer[[]int64] // those that have blocks

	mu      sync.Mutex
	touched map[int64]map[int]int // changes by queue and block; guarded by mu
}

// NewBlocks returns the service Blocks. It starts no goroutines.
func NewBlocks(cfg BlocksConfig) *Blocks {
	svc := &Blocks{cfg: cfg, touched: map[int64]map[int]int{}}
	svc.queues.Store(new([]int64))
	return svc
}

// Touch reports a change to a partition that is not in the feed: a group has consumed from it or was
// moved, or it was purged. If the report is lost, the tasks are only late.
func (svc *Blocks) Touch(p *catalog.Partition) {
	if p.Number < store.BlocksFrom {
		return
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if svc.touched[p.Queue.ID] == nil {
		svc.touched[p.Queue.ID] = map[int]int{}
	}
	svc.touched[p.Queue.ID][int(p.Number)/store.BlockSize]++
}

// Tasks returns the periodic task that keeps the schedule, and one for each kind of work.
func (svc *Blocks) Tasks(kinds ...BlockTask) []task.Task {
	pause := svc.cfg.Every
	round := func(ctx context.Context) error {
		began := time.Now()
		more, err := svc.schedule(ctx)
		took := min(time.Since(began), time.Second) // the rest was probably a wait
		switch {
		case more && err == nil:
			pause = took
		case len(*svc.queues.Load()) == 0:
			pause = idleFactor * svc.cfg.Every
		default:
			pause = max(svc.cfg.Every, blockPauseFactor*took)
		}
		return err
	}
	tasks := []task.Task{{Name: "block_schedule", Every: pause, Round: round, Pause: func() time.Duration { return pause }}}
	for _, t := range kinds {
		tasks = append(tasks, svc.periodic(t))
	}
	return tasks
}

// schedule makes tasks due where partitions have changed, and reports whether a feed has more entries.
// It continues past a failure, and returns the first.
func (svc *Blocks) schedule(ctx context.Context) (more bool, failure error) {
	queues, err := svc.cfg.DB.BlockQueues(ctx)
	if err != nil {
		return false, err
	}
	svc.queues.Store(&queues)
	svc.mu.Lock()
	touched := svc.touched
	svc.touched = map[int64]map[int]int{}
	svc.mu.Unlock()
	for _, queue := range queues {
		if touched[queue] != nil {
			failure = cmp.Or(failure, svc.cfg.DB.MarkBlocks(ctx, queue, afterUse, touched[queue]))
		}
		behind := true
		for step := 0; behind && step < feedStepsMax; step++ {
			behind, err = svc.cfg.DB.AdvanceBlocks(ctx, queue, afterWrite, feedPage)
			failure = cmp.Or(failure, err)
		}
		more = more || behind
	}
	return more, failure
}
