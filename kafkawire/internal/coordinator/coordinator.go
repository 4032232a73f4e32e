package coordinator

import (
	"container/heap"
	"context"
	"log/slog"
	"sync"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/fairshare"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Config holds the limits and dependencies of a Coordinator. It has no defaults.
type Config struct {
	GroupsMax int // groups held in memory
	BytesMax  int // member metadata and assignments of all groups
	Classic   classicgroup.Limits
	Consumer  consumergroup.Limits
	Share     sharegroup.Limits
	Topics    *TopicCache

	Store Store
	Log   *slog.Logger
}

// Coordinator is the registry of the groups that this broker owns. It holds a group while
// the group has members or pending member ids, and for a while afterwards.
//
// Lock order: entry.mu, then Coordinator.mu. No I/O happens under either lock.
type Coordinator struct {
	cfg                Config                                    // immutable
	ownerOf            func(group string) queentype.Coordination // immutable
	lastOwnershipCheck time.Time                                 // owned by the timer goroutine

	wake    chan struct{} // capacity 1; signals that the earliest deadline changed
	loading chan struct{} // semaphore with capacity 1, held while loading slots
	writes  chan struct{} // semaphore with capacity writesMax

	ctx        context.Context // ends with Close
	stop       context.CancelFunc
	background sync.WaitGroup

	mu            sync.Mutex
	byName        map[string]*entry
	slots         map[int]*slot             // by number
	fenced        map[groupMember]time.Time // until when; see fenced.go
	timers        timerHeap
	groups, bytes *fairshare.Counter // see usage.go
	emptyGroups   int                // groups retained without members
	// active holds the groups that had members since the last TakeActive, up to 4 ×
	// GroupsMax.
	active map[string]struct{}
}

// Open starts a coordinator, which runs until Close or until ctx ends. ownerOf reports who
// coordinates a group and must not block.
func Open(ctx context.Context, cfg Config, ownerOf func(string) queentype.Coordination) *Coordinator {
	c := &Coordinator{
		cfg: cfg, ownerOf: ownerOf, groups: fairshare.New(cfg.GroupsMax), bytes: fairshare.New(cfg.BytesMax),
		wake: make(chan struct{}, 1), loading: make(chan struct{}, 1), writes: make(chan struct{}, writesMax),
		byName: map[string]*entry{}, slots: map[int]*slot{}, active: map[string]struct{}{}, fenced: map[groupMember]time.Time{},
	}
	c.ctx, c.stop = context.WithCancel(ctx)
	c.background.Go(func() { c.runTimers(c.ctx) })
	c.background.Go(c.watchSlots)
	return c
}

// Close fails waiting requests with NOT_COORDINATOR and stops all goroutines. The groups
// stay stored.
func (c *Coordinator) Close() {
	c.stop()
	c.background.Wait()
}

// all returns a snapshot of the registry.
func (c *Coordinator) all() []*entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]*entry, 0, len(c.byName))
	for _, e := range c.byName {
		all = append(all, e)
	}
	return all
}

// syncOwnership unloads the group and reports false if this broker has lost it. While
// ownership is in doubt, the group is paused. Its members get a full session timeout
// afterwards. The caller holds e.mu.
func (c *Coordinator) syncOwnership(e *entry, now time.Time) bool {
	if e.removed {
		return false
	}
	owner := c.ownerOf(e.name)
	// During a handover the owner is unknown. If the handover fails, the epoch continues.
	if !owner.InDoubt && (owner.Known && !owner.Mine || owner.Epoch != e.epoch) {
		c.unloadLocked(e)
		return false
	}
	if e.paused && owner.Mine {
		e.resume(now)
		c.refresh(e)
	}
	e.paused = !owner.Mine
	return true
}

func (c *Coordinator) unloadAll() {
	for _, e := range c.all() {
		c.unload(e)
	}
}

// unload removes a group from memory and fails its waiting requests with NOT_COORDINATOR.
func (c *Coordinator) unload(e *entry) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.removed {
		c.unloadLocked(e)
	}
}

// unloadLocked is unload for a caller that holds e.mu.
func (c *Coordinator) unloadLocked(e *entry) {
	if e.slot != nil {
		e.slot.close()
	}
	e.removed = true
	for t, ch := range e.waiting {
		ch <- classicgroup.Response{Ticket: t, Code: errcode.NotCoordinator, Assignment: []byte{}}
	}
	clear(e.waiting)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keepForReload(e)
	c.remove(e)
}

// remove deletes e from the registry. The caller holds c.mu.
func (c *Coordinator) remove(e *entry) {
	delete(c.byName, e.name)
	c.count(e, -1)
	e.bytes = 0
	if e.empty {
		c.emptyGroups--
		e.empty = false
	}
	if e.heapIndex >= 0 {
		heap.Remove(&c.timers, e.heapIndex)
	}
}

// lock returns the named group of the fence's epoch with its mutex held, or nil. If create
// is set, it creates a missing group unless GroupsMax is reached or the slot was unloaded.
func (c *Coordinator) lock(name string, fence store.Fence, create bool) *entry {
	return c.lockFor("", name, fence, create)
}

// lockFor is lock for a request that can create a group, which then counts against user.
func (c *Coordinator) lockFor(user, name string, fence store.Fence, create bool) *entry {
	for {
		c.mu.Lock()
		e := c.byName[name]
		if e == nil && create && c.groups.Fits(user, 1) {
			if s := c.loaded(fence); s != nil {
				e = c.newEntry(name, fence, s)
				e.user = user
				c.add(e)
			}
		}
		c.mu.Unlock()
		switch {
		case e == nil:
			return nil
		case e.epoch < fence.Epoch:
			c.unload(e)
			continue
		case e.epoch > fence.Epoch: // the caller's fence is stale
			return nil
		}
		e.mu.Lock()
		if !e.removed {
			return e
		}
		e.mu.Unlock()
	}
}

// update must follow every call that may have changed a group's records. It downgrades the
// group if that is due, schedules the write and calls refresh. The caller holds e.mu.
func (c *Coordinator) update(e *entry) {
	c.downgrade(e)
	c.mu.Lock()
	c.markChanged(e.slot, e.name)
	c.mu.Unlock()
	c.refresh(e)
}

// refresh adjusts the counters and the timer of a group, and deletes the group if it is no
// longer needed. The caller holds e.mu.
func (c *Coordinator) refresh(e *entry) {
	next := e.nextDeadline()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName[e.name] != e { // already removed
		return
	}
	if e.hasMembers() && len(c.active) < 4*c.cfg.GroupsMax {
		c.active[e.name] = struct{}{}
	}
	size := e.size()
	c.bytes.Add(e.user, size-e.bytes)
	e.bytes = size
	if e.empty {
		c.emptyGroups--
	}
	e.empty = e.vacated() && !e.removable() && c.emptyGroups < c.cfg.GroupsMax/10
	if e.empty {
		c.emptyGroups++
	}
	if e.removable() || e.vacated() && !e.empty {
		e.removed = true
		c.remove(e)
		c.markChanged(e.slot, e.name)
		return
	}
	switch {
	case next.IsZero():
		panic("BUG: a group with members has no deadline")
	case e.heapIndex < 0:
		e.deadline = next
		heap.Push(&c.timers, e)
	default:
		e.deadline = next
		heap.Fix(&c.timers, e.heapIndex)
	}
	if e.heapIndex == 0 {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
}

// Stats describes the memory use of a Coordinator.
type Stats struct {
	Groups int // including empty ones
	Empty  int // groups retained after their last member left
	Timers int // one per group
	Bytes  int // counted against Config.BytesMax
}

// Stats returns a consistent snapshot of the counters.
func (c *Coordinator) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Stats{Groups: len(c.byName), Empty: c.emptyGroups, Timers: len(c.timers), Bytes: c.bytes.Total()}
}
