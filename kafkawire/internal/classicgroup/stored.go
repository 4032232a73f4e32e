package classicgroup

import (
	"fmt"
	"time"

	"queenmq/kafkawire/internal/grouprecord"
)

// fields is the stored layout of a group, without its members.
func (g *Group) fields(c *grouprecord.Codec) {
	grouprecord.Int(c, &g.state)
	grouprecord.Int(c, &g.generation)
	grouprecord.Text(c, &g.protocolType)
	grouprecord.Text(c, &g.protocol)
	grouprecord.Text(c, &g.leader)
}

// fields is the stored layout of a member.
func (m *Member) fields(c *grouprecord.Codec) {
	grouprecord.Text(c, &m.ID)
	grouprecord.Text(c, &m.InstanceID)
	grouprecord.Text(c, &m.ClientID)
	grouprecord.Text(c, &m.ClientHost)
	grouprecord.Int(c, &m.sessionTimeout)
	grouprecord.Int(c, &m.rebalanceTimeout)
	grouprecord.List(c, &m.protocols, func(c *grouprecord.Codec, p *Protocol) {
		grouprecord.Text(c, &p.Name)
		grouprecord.Text(c, &p.Metadata)
	})
	grouprecord.Text(c, &m.Assignment)
}

// Records returns the state that another coordinator needs. It omits deadlines, waiting
// requests and pending member ids. A group that never had a member has no records.
func (g *Group) Records() grouprecord.Set {
	if g.state == Empty && g.generation == 0 {
		return nil
	}
	records := grouprecord.Set{grouprecord.GroupKey: grouprecord.Encode(grouprecord.ClassicGroup, g.fields)}
	for _, m := range g.members {
		records[int64(m.arrival)] = grouprecord.Encode(grouprecord.ClassicMember, m.fields)
	}
	return records
}

// Restore is the inverse of Records. All timeouts start at now. A rebalance continues when
// the members repeat the requests that were waiting.
func Restore(l Limits, now time.Time, records grouprecord.Set) (*Group, error) {
	g := New(l)
	if err := grouprecord.Decode(records[grouprecord.GroupKey], grouprecord.ClassicGroup, g.fields); err != nil {
		return nil, err
	}
	for key, record := range records {
		if key <= grouprecord.GroupKey {
			continue
		}
		m := &Member{arrival: uint64(key), syncPending: g.state == CompletingRebalance}
		if err := grouprecord.Decode(record, grouprecord.ClassicMember, m.fields); err != nil {
			return nil, err
		}
		if g.members[m.ID] != nil || g.static[m.InstanceID] != "" {
			return nil, fmt.Errorf("%w: member %q is stored twice", grouprecord.ErrDamaged, m.ID)
		}
		m.deadline = now.Add(m.sessionTimeout)
		g.members[m.ID] = m
		if m.InstanceID != "" {
			g.static[m.InstanceID] = m.ID
		}
		g.arrivals = max(g.arrivals, m.arrival)
		g.bytes += m.size()
	}
	hasLeader := g.members[g.leader] != nil
	switch {
	case g.state == Empty && len(g.members) == 0 && g.generation > 0:
		g.emptySince = now
	case g.state == PreparingRebalance:
		g.joinDeadline = now.Add(g.rebalanceTimeout())
	case g.state == CompletingRebalance && hasLeader:
		g.syncDeadline = now.Add(g.rebalanceTimeout())
	case g.state == Stable && hasLeader:
	default:
		return nil, fmt.Errorf("%w: state %d with %d members and leader %q", grouprecord.ErrDamaged, g.state, len(g.members), g.leader)
	}
	return g, nil
}

// ContinueSessions gives the members of a restored group the session time that they had left when
// the stored group stopped. The session of a member that was waiting for a response starts again.
func (g *Group) ContinueSessions(stored *Group, stoppedFor time.Duration) {
	for id, m := range g.members {
		if was := stored.members[id]; was != nil && was.joinTicket == 0 && was.syncTicket == 0 {
			m.deadline = was.deadline.Add(stoppedFor)
		}
	}
}
