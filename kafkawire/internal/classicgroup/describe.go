package classicgroup

import (
	"cmp"
	"slices"
)

// State returns the state of the group.
func (g *Group) State() State { return g.state }

// ProtocolType returns the protocol type of the members, such as "consumer" or "connect".
func (g *Group) ProtocolType() string { return g.protocolType }

// Leader returns the id of the member that assigns the partitions.
func (g *Group) Leader() string { return g.leader }

// Protocol returns the protocol selected for the current generation.
func (g *Group) Protocol() string { return g.protocol }

// Len returns the number of members.
func (g *Group) Len() int { return len(g.members) }

// PendingLen returns the number of member ids that were issued but not yet used.
func (g *Group) PendingLen() int { return len(g.pending) }

// Bytes returns the memory counted against Limits.BytesMax.
func (g *Group) Bytes() int { return g.bytes }

// Vacated reports whether the group once had members and now has none, not even pending ones.
func (g *Group) Vacated() bool { return g.idle() && g.generation > 0 }

// Members returns the members in join order. The caller must not modify them.
func (g *Group) Members() []*Member {
	all := make([]*Member, 0, len(g.members))
	for _, m := range g.members {
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b *Member) int { return cmp.Compare(a.arrival, b.arrival) })
	return all
}
