package coordinator

import "time"

// A seek or a forced deletion removes a group's members by raising the epoch of its slot, which
// makes this broker load the slot again. The other groups of the slot must not notice. Their
// records lack two things that are carried over in memory: the members of share groups, and session
// deadlines, without which frequent seeks would keep a dead member in its group.

// unloadedGroup is a group that waits for the reload of its slot.
type unloadedGroup struct {
	*entry
	at time.Time
}

// keepForReload remembers a group that is being unloaded, if this broker still owns it in a later
// epoch. The caller holds e.mu and c.mu.
func (c *Coordinator) keepForReload(e *entry) {
	if owner := c.ownerOf(e.name); e.slot != nil && !e.paused && owner.Mine && owner.Epoch > e.epoch {
		e.slot.unloaded = append(e.slot.unloaded, unloadedGroup{e, time.Now()})
	}
}

// carryOver adds the unstored state of an unloaded group to a slot that is being installed.
func (c *Coordinator) carryOver(old unloadedGroup, s *slot) {
	old.mu.Lock() // waits for the call that unloaded it; nothing changes it afterwards
	share, classic, consumer := old.share, old.classic, old.consumer
	old.mu.Unlock()
	e := c.lock(old.name, s.fence, false)
	if e == nil && share == nil {
		if consumer != nil {
			c.fenceMembers(time.Now(), old.name, consumer)
		}
		return
	}
	if e == nil {
		e = c.newEntry(old.name, s.fence, s)
		e.mu.Lock()
		e.share = share
		c.mu.Lock()
		e.user = old.user
		c.add(e)
		c.mu.Unlock()
	}
	defer e.mu.Unlock()
	if e.consumer != nil && consumer != nil {
		e.consumer.ContinueSessions(consumer, time.Since(old.at))
	} else if e.classic != nil && classic != nil {
		e.classic.ContinueSessions(classic, time.Since(old.at))
	}
	c.refresh(e)
}
