// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package maintenance

import (
	"context"
	"time"

	"queenmq/queen/internal/segment"
	"queenmq/store"
)

const (
	RetentionRoundMax = retentionRoundMax
	RetentionRowsMax  = retentionRowsMax
	SweepRoundRowsMax = sweepCallsMax * sweepRowsMax
)

var (
	NewCompaction = newCompaction
	NewLatestKeys = newLatestKeys
)

func (svc *Retention) StartsOver() bool { return svc.pass == store.PassCursor{} }

// Reset drops what the Trimmer has observed, so that no partition rests.
func (svc *Trimmer) Reset() {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	clear(svc.stalled)
}

func (l *latestKeys) Add(key []byte, offset int64) { l.add(key, offset) }

func (c *compaction) Segment(row store.SegmentRow, last bool) (compacted, error) {
	return c.segment(row, segment.Filter{}, last)
}

// RunOnce updates the schedule, and then runs each task in the blocks where it is due, without pauses.
func (svc *Blocks) RunOnce(ctx context.Context, tasks ...BlockTask) (err error) {
	for more := true; more && err == nil; {
		more, err = svc.schedule(ctx)
	}
	for _, t := range tasks {
		for more := true; more && err == nil; {
			more, err = svc.round(ctx, t, func(context.Context, time.Duration) error { return nil })
		}
	}
	return err
}
