package coordinator

import (
	"context"
	"slices"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/grouprecord"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Store is the part of the engine that stores groups. Package cluster of the engine documents the methods.
type Store interface {
	Cluster() queentype.Cluster
	OwnedSlots() []store.Fence
	ReadGroupRecords(ctx context.Context, fences []store.Fence) ([]store.SlotRecords, error)
	WriteGroupRecords(ctx context.Context, changes store.SlotRecords) (int64, error)
}

// storeTimeout limits how long a request waits for its group to be loaded or stored.
const storeTimeout = 10 * time.Second

// slot is a coordinator slot whose groups have been loaded.
type slot struct {
	fence store.Fence // immutable
	// ctx ends before the first of the slot's groups is unloaded. Until then, a group that is
	// not in memory does not exist.
	ctx   context.Context
	close context.CancelFunc

	// Guarded by Coordinator.mu:
	lastChange    uint64            // numbers the changes to the slot's groups
	lastStored    uint64            // this change and all earlier ones are stored
	unstored      map[string]uint64 // group → its latest change, if above lastStored
	progress      chan struct{}     // closed and replaced when lastStored rises
	writing       bool              // a writer is running
	rewrite       bool              // the next write must replace all records
	databaseEpoch int32             // of the load or the latest rewrite
	unloaded      []unloadedGroup   // see keepForReload

	// Owned by the writer:
	version int64
	stored  map[string]checksums // by group
}

// loaded returns the slot of a fence, or nil if it is not loaded. The caller holds c.mu.
func (c *Coordinator) loaded(fence store.Fence) *slot {
	if s := c.slots[fence.Slot]; s != nil && s.fence.Epoch == fence.Epoch && s.ctx.Err() == nil {
		return s
	}
	return nil
}

func (c *Coordinator) isLoaded(fence store.Fence) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.loaded(fence) != nil
}

// UnlessMoved returns code, or NOT_COORDINATOR if the slot was unloaded during the request.
// Its groups then look unknown, and saying so would make their members rejoin.
func (c *Coordinator) UnlessMoved(fence store.Fence, code int16) int16 {
	if !c.isLoaded(fence) {
		return errcode.NotCoordinator
	}
	return code
}

// Load waits until the groups of a slot are in memory, and returns an error code. It must
// succeed before the fence is passed to any other method.
func (c *Coordinator) Load(ctx context.Context, fence store.Fence) int16 {
	if c.isLoaded(fence) {
		return errcode.None
	}
	limited, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := c.LoadAll(limited); err != nil && ctx.Err() == nil {
		return errcode.CoordinatorNotAvailable
	}
	return c.UnlessMoved(fence, errcode.None)
}

// LoadAll loads the slots that this broker has gained, with one query.
func (c *Coordinator) LoadAll(ctx context.Context) error {
	select {
	case c.loading <- struct{}{}:
		defer func() { <-c.loading }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	gained := slices.DeleteFunc(c.cfg.Store.OwnedSlots(), c.isLoaded)
	if len(gained) == 0 {
		return nil
	}
	databaseEpoch := c.cfg.Store.Cluster().Epoch
	slots, err := c.cfg.Store.ReadGroupRecords(ctx, gained)
	for _, records := range slots {
		c.install(records, databaseEpoch, c.unloadSlot(records.Fence.Slot))
	}
	return err
}

// unloadSlot removes the groups that remain from an earlier epoch of a slot, and returns those
// kept for the reload.
func (c *Coordinator) unloadSlot(number int) []unloadedGroup {
	c.mu.Lock()
	old := c.slots[number]
	c.mu.Unlock()
	if old == nil {
		return nil
	}
	old.close()
	for _, e := range c.all() {
		if e.slot == old {
			c.unload(e)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return old.unloaded
}

// install adds a slot's groups to the registry, and then opens the slot for requests. It
// ignores GroupsMax and BytesMax, because the members are already consuming.
func (c *Coordinator) install(from store.SlotRecords, databaseEpoch int32, unloaded []unloadedGroup) {
	s := &slot{
		fence: from.Fence, unstored: map[string]uint64{}, progress: make(chan struct{}),
		writing: true, // a writer would take the groups that are not yet installed for deleted
		rewrite: from.Version == store.ReplaceRecords, databaseEpoch: databaseEpoch,
		version: from.Version, stored: map[string]checksums{},
	}
	s.ctx, s.close = context.WithCancel(c.ctx)
	groups := map[string]grouprecord.Set{}
	for _, r := range from.Records {
		if groups[r.Group] == nil {
			groups[r.Group] = grouprecord.Set{}
		}
		groups[r.Group][r.Key] = r.Value
	}
	for name, records := range groups {
		s.stored[name] = checksumsOf(records)
		if err := c.restore(c.newEntry(name, s.fence, s), records); err != nil {
			c.cfg.Log.Warn("cannot load a consumer group; its members will rejoin", "group", name, "error", err)
			c.mu.Lock()
			c.markChanged(s, name)
			c.mu.Unlock()
		}
	}
	for _, old := range unloaded {
		c.carryOver(old, s)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slots[s.fence.Slot] = s
	s.writing = false
	c.startWriter(s)
}

// restore decodes a group into e and adds e to the registry.
func (c *Coordinator) restore(e *entry, records grouprecord.Set) (err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if records.Is(grouprecord.ConsumerGroup) {
		e.classic = nil
		e.consumer, err = consumergroup.Restore(c.cfg.Consumer, time.Now(), records)
	} else {
		e.classic, err = classicgroup.Restore(c.cfg.Classic, time.Now(), records)
	}
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.add(e)
	c.mu.Unlock()
	c.refresh(e)
	return nil
}

// watchSlots loads gained slots without waiting for a request, so that members expire even if
// none returns. It sends no query while the slots and the database epoch stay the same.
func (c *Coordinator) watchSlots() {
	ticker := time.NewTicker(OwnershipPollInterval)
	defer ticker.Stop()
	for {
		if err := c.LoadAll(c.ctx); err != nil {
			c.cfg.Log.Debug("loading consumer groups failed; will retry", "error", err)
		}
		c.rewriteOtherEpochs(c.cfg.Store.Cluster().Epoch)
		select {
		case <-ticker.C:
		case <-c.ctx.Done():
			return
		}
	}
}
