// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package cluster

import (
	"context"
	"time"
)

// ExpireLease expires the slot lease and blocks its renewal until resume is called.
func (b *Registry) ExpireLease() (resume func()) {
	b.refreshMu.Lock()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.leaseExpiry = time.Now()
	return b.refreshMu.Unlock
}

// EndSessionsStuckFor is EndStuckSessions with another age.
func (b *Registry) EndSessionsStuckFor(ctx context.Context, age time.Duration) error {
	return b.endSessionsStuckFor(ctx, age)
}
