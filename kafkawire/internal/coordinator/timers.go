package coordinator

import (
	"container/heap"
	"context"
	"time"
)

// timerHeap is a min-heap of groups by deadline.
type timerHeap []*entry

func (a timerHeap) Len() int { return len(a) }

func (a timerHeap) Less(i, j int) bool { return a[i].deadline.Before(a[j].deadline) }

func (a timerHeap) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].heapIndex, a[j].heapIndex = i, j
}

// Push is part of heap.Interface.
func (a *timerHeap) Push(x any) {
	e := x.(*entry)
	e.heapIndex = len(*a)
	*a = append(*a, e)
}

// Pop is part of heap.Interface.
func (a *timerHeap) Pop() any {
	last := len(*a) - 1
	e := (*a)[last]
	(*a)[last] = nil
	*a = (*a)[:last]
	e.heapIndex = -1
	return e
}

// OwnershipPollInterval is how often the coordinator checks that it still owns its groups.
const OwnershipPollInterval = time.Second

// busyRetryDelay postpones the timer of a locked group, so that one slow group does not
// delay the timers of the others.
const busyRetryDelay = 10 * time.Millisecond

// runTimers fires group deadlines until ctx ends, then unloads all groups.
func (c *Coordinator) runTimers(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(c.fireTimers(time.Now()))
		select {
		case <-timer.C:
		case <-c.wake:
		case <-ctx.Done():
			c.unloadAll()
			return
		}
	}
}

// fireTimers ticks the groups that are due and returns how long to sleep.
func (c *Coordinator) fireTimers(now time.Time) time.Duration {
	if now.Sub(c.lastOwnershipCheck) >= OwnershipPollInterval {
		c.lastOwnershipCheck = now
		for _, e := range c.all() {
			if e.mu.TryLock() {
				c.syncOwnership(e, now)
				e.mu.Unlock()
			}
		}
	}
	for {
		c.mu.Lock()
		if len(c.timers) == 0 {
			c.mu.Unlock()
			return time.Hour
		}
		e := c.timers[0]
		if wait := e.deadline.Sub(now); wait > 0 {
			c.mu.Unlock()
			return min(wait, OwnershipPollInterval)
		}
		c.mu.Unlock()
		if !e.mu.TryLock() {
			c.postpone(e, now.Add(busyRetryDelay))
			continue
		}
		kept := c.syncOwnership(e, now)
		switch {
		case !kept:
		case e.paused:
			c.postpone(e, now.Add(OwnershipPollInterval))
		default:
			e.tick(now)
			c.update(e)
		}
		e.mu.Unlock()
	}
}

// postpone moves the timer of e. It does not need e.mu.
func (c *Coordinator) postpone(e *entry, to time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.heapIndex >= 0 {
		e.deadline = to
		heap.Fix(&c.timers, e.heapIndex)
	}
}
