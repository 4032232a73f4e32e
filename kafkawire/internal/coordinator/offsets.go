package coordinator

import (
	"slices"
	"time"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/store"
)

// ValidateOffsetFetch returns the error code for an OffsetFetch. Only KIP-848 groups check
// the member.
func (c *Coordinator) ValidateOffsetFetch(name string, fence store.Fence, memberID *string, epoch int32) int16 {
	e := c.lockConsumer(name, fence)
	if e == nil {
		return c.UnlessMoved(fence, errcode.None)
	}
	defer e.mu.Unlock()
	code := e.consumer.ValidateOffsetFetch(memberID, epoch)
	if code == errcode.None && memberID != nil {
		c.unfence(name, *memberID)
	}
	return code
}

// ValidateCommit returns the error code for an OffsetCommit. refs lists the committed
// partitions and is called only for a commit with an old member epoch.
//
// For an unknown group, Kafka returns codes that the Java consumer treats as fatal. Here a
// group is also unknown after a database restore. A member id that looks genuine
// therefore gets UNKNOWN_MEMBER_ID, which makes the client rejoin.
func (c *Coordinator) ValidateCommit(name string, fence store.Fence, memberID, instanceID string, generation int32, version int16, refs func(*consumergroup.TopicImage) []consumergroup.TopicPartition) int16 {
	if c.isFenced(name, memberID) {
		return errcode.UnknownMemberID // clients retry after STALE_MEMBER_EPOCH
	}
	e := c.lock(name, fence, false)
	switch {
	case e != nil && e.consumer != nil:
		defer e.mu.Unlock()
		if e.consumer.Fences(memberID, instanceID) && isClassicMemberID(memberID) {
			return errcode.FencedInstanceID // after UNKNOWN_MEMBER_ID it would rejoin and fence its successor
		}
		return e.consumer.ValidateCommit(memberID, generation, version, func() []consumergroup.TopicPartition { return refs(e.consumer.Image()) })
	case e != nil:
		defer e.mu.Unlock()
		return e.classic.ValidateCommit(time.Now(), memberID, instanceID, generation)
	case !c.isLoaded(fence):
		return errcode.NotCoordinator
	case generation < 0:
		return errcode.None
	case isClassicMemberID(memberID) || version >= 9 && isConsumerMemberID(memberID):
		return errcode.UnknownMemberID
	case version >= 9:
		return errcode.GroupIDNotFound
	}
	return errcode.IllegalGeneration
}

// Subscriptions returns the topics that a group subscribes to. known is false if a member's
// subscription cannot be parsed. empty is true if the group has no members.
func (c *Coordinator) Subscriptions(name string, fence store.Fence) (topics map[string]bool, known, empty bool) {
	e := c.lock(name, fence, false)
	if e == nil {
		return nil, true, true
	}
	defer e.mu.Unlock()
	if e.consumer != nil {
		return e.consumer.SubscribedTopics(), true, e.consumer.Len() == 0
	}
	if e.classic.Len() == 0 {
		return nil, true, true
	}
	topics, known = e.classic.SubscribedTopics()
	return topics, known, false
}

// TakeActive returns the sorted ids of the groups that had members since the previous call.
func (c *Coordinator) TakeActive() []string {
	for _, e := range c.all() {
		e.mu.Lock()
		if !e.removed {
			c.refresh(e)
		}
		e.mu.Unlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	names := make([]string, 0, len(c.active))
	for name := range c.active {
		names = append(names, name)
	}
	clear(c.active)
	slices.Sort(names)
	return names
}
