package classicgroup

import (
	"math"
	"time"

	"queenmq/kafkawire/internal/errcode"
)

// membersRemoved starts or advances a rebalance after members or pending ids were removed.
func (g *Group) membersRemoved(now time.Time) {
	switch g.state {
	case CompletingRebalance, Stable:
		g.prepareRebalance(now)
	case PreparingRebalance:
		g.maybeCompleteJoin(now)
	}
}

// prepareRebalance starts the join phase, in which all members must rejoin.
func (g *Group) prepareRebalance(now time.Time) {
	for _, m := range g.Members() {
		if g.state == CompletingRebalance {
			g.bytes -= len(m.Assignment)
			m.Assignment = nil
		}
		if m.syncTicket != 0 {
			t := m.syncTicket
			m.syncTicket = 0
			m.deadline = now.Add(m.sessionTimeout)
			g.respond(t, Response{Code: errcode.RebalanceInProgress, Assignment: []byte{}})
		}
		m.syncPending = false
	}
	g.syncDeadline = time.Time{}
	g.initialRebalance = g.state == Empty
	g.state = PreparingRebalance
	if !g.initialRebalance {
		g.joinDeadline = now.Add(g.rebalanceTimeout())
		g.maybeCompleteJoin(now)
		return
	}
	delay := g.limits.InitialDelay
	if delay <= 0 {
		g.completeJoin(now)
		return
	}
	g.joinDeadline = now.Add(delay)
	g.delayLeft = max(g.rebalanceTimeout()-delay, 0)
	g.newMemberAdded = false
}

// maybeCompleteJoin ends the join phase early if all members have joined.
func (g *Group) maybeCompleteJoin(now time.Time) {
	if g.state != PreparingRebalance || g.initialRebalance || len(g.pending) > 0 {
		return
	}
	for _, m := range g.members {
		if m.joinTicket == 0 {
			return
		}
	}
	g.completeJoin(now)
}

// completeJoin ends the join phase. It removes dynamic members that did not rejoin and
// starts the next generation.
func (g *Group) completeJoin(now time.Time) {
	for _, m := range g.Members() {
		if m.joinTicket == 0 && m.InstanceID == "" {
			g.remove(m)
		}
	}
	elected := g.electLeader()
	if len(g.members) > 0 && !elected {
		// Only absent static members remain. Wait until they return or expire.
		g.initialRebalance = false
		g.joinDeadline = now.Add(g.rebalanceTimeout())
		return
	}
	g.generation++
	if g.generation < 0 || g.generation == math.MaxInt32 {
		g.generation = 1
	}
	g.initialRebalance, g.newMemberAdded, g.joinDeadline = false, false, time.Time{}
	if len(g.members) == 0 {
		g.state, g.protocol = Empty, ""
		g.emptySince, g.expired = now, g.limits.EmptyRetention == 0
		return
	}
	g.state = CompletingRebalance
	g.protocol = g.selectProtocol()
	g.syncDeadline = now.Add(g.rebalanceTimeout())
	for _, m := range g.Members() {
		m.syncPending = true
		m.isNew = false
		m.deadline = now.Add(m.sessionTimeout)
		t := m.joinTicket
		m.joinTicket = 0
		g.respond(t, g.joinResponse(m))
	}
}

// joinResponse describes the current generation to m.
func (g *Group) joinResponse(m *Member) Response {
	a := Response{
		MemberID: m.ID, Generation: g.generation, Leader: g.leader,
		ProtocolType: g.protocolType, Protocol: g.protocol,
	}
	if m.ID == g.leader {
		a.Members = g.snapshot()
	}
	return a
}

// electLeader ensures that the leader has rejoined. It reports false if no member has.
func (g *Group) electLeader() bool {
	if m := g.members[g.leader]; m != nil && m.joinTicket != 0 {
		return true
	}
	for _, m := range g.Members() {
		if m.joinTicket != 0 {
			g.leader = m.ID
			return true
		}
	}
	return false
}

// rebalanceTimeout returns the longest rebalance timeout of any member.
func (g *Group) rebalanceTimeout() time.Duration {
	var d time.Duration
	for _, m := range g.members {
		d = max(d, m.rebalanceTimeout)
	}
	return d
}
