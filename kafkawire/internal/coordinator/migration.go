package coordinator

import (
	"context"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/groupmigration"
	"queenmq/store"
)

// upgrade passes a heartbeat to a classic group with members, which becomes a consumer group
// if the heartbeat succeeds. The caller holds e.mu.
func (c *Coordinator) upgrade(e *entry, r *consumergroup.HeartbeatRequest, image *consumergroup.TopicImage) consumergroup.Response {
	g, response, waiting := groupmigration.Upgrade(time.Now(), e.classic, c.cfg.Consumer, r, image)
	if g != nil {
		e.consumer, e.classic = g, nil
		e.deliver(waiting)
		c.update(e)
	}
	return response
}

// downgrade converts a consumer group in which only classic members remain. The caller holds
// e.mu.
func (c *Coordinator) downgrade(e *entry) {
	if e.consumer == nil {
		return
	}
	if g := groupmigration.Downgrade(time.Now(), e.consumer, c.cfg.Classic); g != nil {
		e.classic, e.consumer = g, nil
	}
}

// imageForJoin returns the current topics if the named group is a consumer group. It returns
// nil if they cannot be loaded, and the group then goes on with the topics that it knows.
func (c *Coordinator) imageForJoin(ctx context.Context, name string, fence store.Fence) *consumergroup.TopicImage {
	if !c.ViewConsumer(name, fence, func(*consumergroup.Group) {}) {
		return nil
	}
	image, _ := c.cfg.Topics.Fresh(ctx)
	return image
}

func respondNow(t classicgroup.Ticket, a classicgroup.Response) []classicgroup.Response {
	a.Ticket = t
	return []classicgroup.Response{a}
}
