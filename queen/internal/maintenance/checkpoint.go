package maintenance

import (
	"cmp"
	"context"
	"time"

	"queenmq/queen/internal/task"
	"queenmq/store"
)

const (
	// partitionsMin is the size up to which a queue is scanned whole, which needs no background writes.
	partitionsMin = 256

	pageSize              = 1000 // partitions that a step checks from each of its sources
	stepsMax              = 10   // of one group in a round, so that it delays no other
	busyPause             = 500 * time.Millisecond
	idlePause             = 2 * time.Second
	checkpointPauseFactor = 10 // ratio of the pause after a round to its duration, unless a checkpoint is behind
	// restPause is how long a group is left alone if nothing was written and it finished nothing. Other
	// brokers than the queue's maintainer also visit it that often, since the maintainer may not know that the group pops.
	restPause = 10 * time.Second
)

// CheckpointsConfig configures the service Checkpoints.
type CheckpointsConfig struct {
	DB        *store.DB              // runs the SQL calls
	Maintains func(queue int64) bool // reports whether this broker does a queue's background work
	// Scanning lists the groups that pop from whole queues at this broker. Only they get a new checkpoint: it records each
	// partition that the group has not finished, which is of no use to a group that names its partitions.
	Scanning func() []store.GroupQueue
}

// Checkpoints advances checkpoints.
type Checkpoints struct {
	cfg    CheckpointsConfig
	groups map[store.GroupQueue]checkpointProgress // owned by the task
}

// checkpointProgress is what the previous rounds found for a group.
type checkpointProgress struct {
	sweep     store.CheckpointStep // the position of the pass over all its recorded partitions
	restingAt time.Time            // when its restPause began; zero if it has none
}

// NewCheckpoints returns the service Checkpoints. It starts no goroutines.
func NewCheckpoints(cfg CheckpointsConfig) *Checkpoints { return &Checkpoints{cfg: cfg} }

// Task advances checkpoints.
func (svc *Checkpoints) Task() task.Task {
	pause := idlePause
	round := func(ctx context.Context) error {
		began := time.Now()
		behind, err := svc.round(ctx)
		took := min(time.Since(began), time.Second) // the rest was probably a wait
		switch {
		case err != nil:
			pause = idlePause
		case behind:
			pause = took
		case len(svc.groups) > 0:
			pause = max(busyPause, checkpointPauseFactor*took)
		default:
			pause = max(idlePause, checkpointPauseFactor*took)
		}
		return err
	}
	return task.Task{Name: "checkpoints", Every: idlePause, Round: round, Pause: func() time.Duration { return pause }}
}

// round visits each checkpoint that is due. It continues past a failure, and returns the first.
func (svc *Checkpoints) round(ctx context.Context) (behind bool, failure error) {
	due, err := svc.cfg.DB.CheckpointsDue(ctx, partitionsMin, svc.cfg.Scanning())
	if err != nil {
		return false, task.BackOff(err)
	}
	groups := make(map[store.GroupQueue]checkpointProgress, len(due))
	for _, c := range due {
		p := svc.groups[c.GroupQueue]
		if !c.Current && svc.cfg.Maintains(c.Queue) || time.Since(p.restingAt) >= restPause {
			more, err := svc.visit(ctx, c, &p)
			behind, failure = behind || more, cmp.Or(failure, err)
		}
		groups[c.GroupQueue] = p
	}
	svc.groups = groups
	return behind, failure
}

// visit advances one checkpoint, and reports whether it is still behind. A group mostly finishes its
// oldest partitions, so each visit checks those. If there are more, it also continues a pass over all.
func (svc *Checkpoints) visit(ctx context.Context, c store.Checkpoint, p *checkpointProgress) (behind bool, err error) {
	var oldest store.CheckpointStep
	behind, resolved, err := svc.advance(ctx, c, &oldest)
	if err == nil && !behind && oldest.More() {
		if !p.sweep.More() {
			p.sweep = oldest
		}
		var further int
		behind, further, err = svc.advance(ctx, c, &p.sweep)
		resolved += further
	}
	p.restingAt = time.Time{}
	if !behind && (resolved == 0 && c.Current || !svc.cfg.Maintains(c.Queue)) {
		p.restingAt = time.Now()
	}
	return behind, err
}

// advance takes steps while the checkpoint is behind or most of a page is resolved.
func (svc *Checkpoints) advance(ctx context.Context, c store.Checkpoint, step *store.CheckpointStep) (behind bool, resolved int, err error) {
	for range stepsMax {
		*step, err = svc.cfg.DB.AdvanceCheckpoint(ctx, c, *step, pageSize)
		resolved += step.Resolved
		if err != nil || !step.Behind && step.Resolved < pageSize/2 {
			return false, resolved, err
		}
	}
	return true, resolved, nil
}
