package offsetstopic

import (
	"context"
	"time"
)

// Copy returns a Service with the same dependencies and no running task, so that a test can run its rounds.
func (svc *OffsetsTopic) Copy() *OffsetsTopic { return New(svc.cfg) }

// Round runs a round of the task.
func (svc *OffsetsTopic) Round(ctx context.Context) error { return svc.round(ctx) }

// ReadFor makes the topic count as being read for d from now.
func (svc *OffsetsTopic) ReadFor(d time.Duration) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.readUntil = time.Now().Add(d)
}

// SetFirstRoundWait replaces firstRoundWait. Call it before the first read.
func (svc *OffsetsTopic) SetFirstRoundWait(d time.Duration) { svc.firstRoundWait = d }

// SetRepeatEvery replaces repeatEvery. Call it between rounds.
func (svc *OffsetsTopic) SetRepeatEvery(d time.Duration) { svc.repeatEvery = d }
