package coordinator

import (
	"maps"
	"time"

	"queenmq/kafkawire/internal/consumergroup"
)

// A KIP-848 client keeps its member id when it is removed, and Java's rejoins in the background while
// the application still works on old records. Its epoch then says nothing about the age of the
// offsets that it commits. So after a seek or a forced deletion, a removed member may not commit
// until it has rejoined and read its offsets, which it does when the application polls again.
// A member that never reads offsets may commit again after its rebalance timeout.

// Limits of the list of fenced members, which is only in memory.
const (
	fencedMax     = 100_000
	fencedTimeMax = time.Hour
)

type groupMember struct{ group, member string }

// fenceMembers refuses the commits of the members of a group whose records were deleted.
func (c *Coordinator) fenceMembers(now time.Time, name string, g *consumergroup.Group) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.fenced, func(_ groupMember, until time.Time) bool { return !until.After(now) })
	for _, m := range g.Members() {
		if !m.Classic() && len(c.fenced) < fencedMax {
			c.fenced[groupMember{name, m.ID}] = now.Add(min(m.RebalanceTimeout(), fencedTimeMax))
		}
	}
}

func (c *Coordinator) isFenced(name, memberID string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	until, found := c.fenced[groupMember{name, memberID}]
	return found && time.Now().Before(until)
}

func (c *Coordinator) unfence(name, memberID string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.fenced, groupMember{name, memberID})
}
