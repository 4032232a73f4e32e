package coordinator

// The limits on groups and their memory are shared fairly among users. A group counts against the
// user who created it. Users are not stored, so a loaded group counts against the next user who
// joins it or sends a KIP-848 heartbeat.

// admit charges a group that has no user yet to the user of a request. It reports whether the
// request may add n bytes to the group.
func (c *Coordinator) admit(name, user string, n int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.byName[name]; e != nil {
		if e.user == "" && user != "" {
			c.count(e, -1)
			e.user = user
			c.count(e, 1)
		}
		user = e.user
	}
	return c.bytes.Fits(user, n)
}

// add puts e into the registry. The caller holds c.mu.
func (c *Coordinator) add(e *entry) {
	if old := c.byName[e.name]; old != nil {
		c.count(old, -1)
	}
	c.byName[e.name] = e
	c.count(e, 1)
}

// count adds a group to its user's usage, or subtracts it if sign is -1. The caller holds c.mu.
func (c *Coordinator) count(e *entry, sign int) {
	c.groups.Add(e.user, sign)
	c.bytes.Add(e.user, sign*e.bytes)
}

// MemberCounts returns the number of members of each group in memory.
func (c *Coordinator) MemberCounts() map[string]int {
	counts := map[string]int{}
	for _, e := range c.all() {
		e.mu.Lock()
		switch {
		case e.removed:
		case e.share != nil:
			counts[e.name] = len(e.share.Members())
		case e.consumer != nil:
			counts[e.name] = e.consumer.Len()
		default:
			counts[e.name] = e.classic.Len()
		}
		e.mu.Unlock()
	}
	return counts
}
