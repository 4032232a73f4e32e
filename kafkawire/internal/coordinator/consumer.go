package coordinator

import (
	"bytes"
	"time"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/store"
)

// ConsumerHeartbeat handles a ConsumerGroupHeartbeat that joins or stays in a group. A join
// converts a classic group.
func (c *Coordinator) ConsumerHeartbeat(name string, fence store.Fence, r *consumergroup.HeartbeatRequest, image *consumergroup.TopicImage) consumergroup.Response {
	joins := r.Epoch == 0
	full := !c.admit(name, r.User, r.Size())
	if full && (joins || r.TopicNames != nil || r.Regex != nil) { // only these requests add to the stored state
		return consumergroup.Failure(errcode.CoordinatorNotAvailable, "the coordinator has reached its memory limit for groups; retry later")
	}
	e := c.lockFor(r.User, name, fence, joins)
	if e == nil && joins {
		return consumergroup.Failure(errcode.CoordinatorNotAvailable, "the coordinator has reached its limit on the number of groups; retry later")
	}
	if e == nil {
		return consumergroup.Failure(errcode.UnknownMemberID, "the coordinator does not know this member; rejoin the group")
	}
	defer e.mu.Unlock()
	if e.share != nil {
		return consumergroup.Failure(errcode.GroupIDNotFound, "%q is a share group; choose another group id", name)
	}
	if e.consumer == nil {
		switch {
		case e.classic.Len() > 0:
			return c.upgrade(e, r, image)
		case !joins:
			return consumergroup.Failure(errcode.UnknownMemberID, "the coordinator does not know this member; rejoin the group")
		}
		e.consumer, e.classic = consumergroup.New(c.cfg.Consumer), nil
	}
	before := e.consumer.Fingerprint(r.MemberID)
	a := e.consumer.Heartbeat(time.Now(), r, image)
	if joins || !bytes.Equal(before, e.consumer.Fingerprint(r.MemberID)) {
		c.update(e)
	} else {
		c.refresh(e)
	}
	return a
}

// ConsumerLeave handles a ConsumerGroupHeartbeat that leaves a group.
func (c *Coordinator) ConsumerLeave(name string, fence store.Fence, memberID, instanceID string, epoch int32) consumergroup.Response {
	e := c.lockConsumer(name, fence)
	if e == nil {
		return consumergroup.Failure(errcode.GroupIDNotFound, "there is no consumer group %q", name)
	}
	defer e.mu.Unlock()
	a := e.consumer.Leave(time.Now(), memberID, instanceID, epoch)
	c.update(e)
	return a
}

// lockConsumer is like lock, but returns nil for a classic group.
func (c *Coordinator) lockConsumer(name string, fence store.Fence) *entry {
	e := c.lock(name, fence, false)
	if e != nil && e.consumer == nil {
		e.mu.Unlock()
		return nil
	}
	return e
}

// NeedsFreshImage reports whether a heartbeat joins the group, changes its member's
// subscription, or is the first since the group was loaded.
func (c *Coordinator) NeedsFreshImage(name string, fence store.Fence, r *consumergroup.HeartbeatRequest) bool {
	if r.Epoch == 0 {
		return true
	}
	e := c.lockConsumer(name, fence)
	if e == nil {
		return false
	}
	defer e.mu.Unlock()
	return e.consumer.ChangesSubscription(r) || e.consumer.NeedsFreshImage()
}
