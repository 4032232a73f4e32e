package access

import "queenmq/queen/queentype"

// DefaultGroupName is the name under which ACLs, the HTTP API and the console know the group of
// the HTTP consumers that name no group.
const DefaultGroupName = queentype.DefaultGroupName

// DefaultGroupOf is the default group in one queue.
func DefaultGroupOf(queue string) Resource { return Group(DefaultGroupName + ":" + queue) }

// ReadsDefaultGroup reports whether the client may read the default group of all queues, or that of this one.
func (c *Checker) ReadsDefaultGroup(queue string) bool {
	return c.holds(func(m *Image) bool {
		return m.Allowed(c.id, Read, Group(DefaultGroupName)) || m.Allowed(c.id, Read, DefaultGroupOf(queue))
	})
}

// OnDefaultGroup turns a topic ACL into the one for reading the default group of those topics.
func (a ACL) OnDefaultGroup() ACL {
	if a.Pattern == Literal && a.Name == Wildcard {
		a.Pattern, a.Name = Prefixed, ""
	}
	a.Kind, a.Name, a.Operation = KindGroup, DefaultGroupOf(a.Name).Name, Read
	return a
}

// ReadOnly returns the ACLs that let the principal of a topic ACL read those topics without
// taking messages from their default group, even if it may read every group.
func (a ACL) ReadOnly() ([]ACL, error) {
	if a.Kind != KindTopic || a.Permission != Allow {
		return nil, invalid("read-only can only be allowed, and only on topics")
	}
	a.Operation = Read
	deny := a.OnDefaultGroup()
	deny.Permission = Deny
	return []ACL{deny, a}, nil
}
