package coordinator

import (
	"context"
	"time"

	"queenmq/store"
	"queenmq/store/delay"
)

// extendSessionEvery is well below the sessions of 1 s that applications use in their tests.
const extendSessionEvery = 250 * time.Millisecond

// KeepSession extends a member's session until stop is called or ctx ends. It is for a request that waits for the
// database: the member's heartbeats queue behind it on the same connection. The request must have a time limit.
func (c *Coordinator) KeepSession(ctx context.Context, name string, fence store.Fence, memberID string) (stop func()) {
	return c.keepSession(ctx, name, fence, memberID, false)
}

// keepSession with rebalancing also restarts the member's time for its SyncGroup. That is only for a JoinGroup or SyncGroup,
// or else a member that keeps committing could hold up a rebalance for ever.
func (c *Coordinator) keepSession(ctx context.Context, name string, fence store.Fence, memberID string, rebalancing bool) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	timer := time.AfterFunc(extendSessionEvery, func() {
		defer close(done)
		for ; ctx.Err() == nil; delay.Sleep(ctx, extendSessionEvery) {
			c.extendSession(name, fence, memberID, rebalancing)
		}
	})
	return func() {
		cancel()
		if !timer.Stop() {
			<-done
		}
	}
}

// extendSession only postpones a deadline, so the group's timer needs no update.
func (c *Coordinator) extendSession(name string, fence store.Fence, memberID string, rebalancing bool) {
	e := c.lock(name, fence, false)
	if e == nil {
		return
	}
	defer e.mu.Unlock()
	if e.consumer != nil {
		e.consumer.ExtendSession(time.Now(), memberID, rebalancing)
	} else if e.classic != nil {
		e.classic.ExtendSession(time.Now(), memberID, rebalancing)
	}
}

// SessionTimeout returns a member's session timeout, or 0 if this broker does not have the member.
func (c *Coordinator) SessionTimeout(name string, fence store.Fence, memberID string) time.Duration {
	e := c.lock(name, fence, false)
	if e == nil {
		return 0
	}
	defer e.mu.Unlock()
	if e.consumer != nil {
		return e.consumer.SessionTimeout(memberID)
	}
	return e.classic.SessionTimeout(memberID)
}
