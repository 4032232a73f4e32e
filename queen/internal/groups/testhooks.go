// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package groups

import (
	"context"
	"time"
)

const (
	CommitRowsMax   = commitRowsMax
	ExpiryGroupsMax = expiryGroupsMax
)

const FastRowsMax = fastRowsMax

// SetStepSize fixes the number of partitions per query.
func (svc *LagCounter) SetStepSize(n int) { svc.steps = stepSizes{n, n, n} }

// SetLargeFrom sets the number of partitions from which a queue's stored counts are used.
func (svc *LagCounter) SetLargeFrom(n int) { svc.largeFrom = n }

// Copy returns an OffsetsTopic with the same dependencies and no running task, so that a test can run its rounds.
func (svc *OffsetsTopic) Copy() *OffsetsTopic { return NewOffsetsTopic(svc.cfg) }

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
