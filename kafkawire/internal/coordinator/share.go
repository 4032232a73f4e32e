package coordinator

import (
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/store"
)

// TypeShare is both the type and the protocol type of a share group in ListGroups.
const TypeShare = "share"

// ShareHeartbeat handles a ShareGroupHeartbeat. A share group is in memory only while it has
// members. They are not stored, because rejoining a new coordinator costs them no record lock.
//
// Before a join, the caller must have stored the name as a share group. Consumers that joined
// under that name meanwhile could never commit, so the join removes them.
func (c *Coordinator) ShareHeartbeat(name string, fence store.Fence, p sharegroup.Profile, epoch int32) sharegroup.Response {
	joins := epoch == sharegroup.EpochJoin
	e := c.lockFor(p.User, name, fence, joins)
	if e == nil && joins {
		return sharegroup.Failure(errcode.CoordinatorNotAvailable, "the coordinator has reached its limit on the number of groups; retry later")
	}
	if e == nil {
		return sharegroup.Failure(errcode.UnknownMemberID, "the coordinator does not know this member; rejoin the group")
	}
	defer e.mu.Unlock()
	if e.share == nil {
		if !e.removable() {
			if !joins {
				return sharegroup.Failure(errcode.UnknownMemberID, "the coordinator does not know this member; rejoin the group")
			}
			c.removeConsumers(e)
		}
		e.share = sharegroup.New(c.cfg.Share)
	}
	defer c.refresh(e)
	growth := p.Size()
	if m := e.share.Member(p.ID); m != nil {
		growth -= m.Size()
	}
	if growth > 0 && epoch != sharegroup.EpochLeave {
		admitted := c.admit(name, p.User, growth)
		if !admitted {
			return sharegroup.Failure(errcode.CoordinatorNotAvailable, "the coordinator has reached its memory limit for groups; retry later")
		}
	}
	return e.share.Heartbeat(time.Now(), p, epoch)
}

// removeConsumers empties a consumer group and schedules the deletion of its records. The caller
// holds e.mu.
func (c *Coordinator) removeConsumers(e *entry) {
	for t := range e.waiting {
		e.deliver(respondNow(t, classicgroup.Response{Code: errcode.UnknownMemberID, Assignment: []byte{}}))
	}
	e.classic, e.consumer = classicgroup.New(c.cfg.Classic), nil
	c.mu.Lock()
	defer c.mu.Unlock()
	c.markChanged(e.slot, e.name)
}

// ViewShare looks for a share group with members and calls view, unless that is nil. view runs
// under the group's lock and must not modify or keep the group.
func (c *Coordinator) ViewShare(name string, fence store.Fence, view func(*sharegroup.Group)) Lookup {
	e := c.lock(name, fence, false)
	if e == nil {
		return NotFound
	}
	defer e.mu.Unlock()
	switch {
	case e.removable(): // just created, by a request that has not locked it yet
		return NotFound
	case e.share == nil:
		return WrongProtocol
	case view != nil:
		view(e.share)
	}
	return Found
}
