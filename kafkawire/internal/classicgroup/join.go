package classicgroup

import (
	"slices"
	"time"

	"queenmq/kafkawire/internal/errcode"
)

// JoinRequest is a JoinGroup request, independent of its wire version.
type JoinRequest struct {
	MemberID               string // "" for a new member
	NewMemberID            string // assigned if MemberID is ""
	InstanceID             string // "" unless the member is static (KIP-345)
	User                   string // for the limits of the coordinator
	ClientID               string
	ClientHost             string
	ProtocolType           string
	Protocols              []Protocol // in order of preference
	SessionTimeout         time.Duration
	RebalanceTimeout       time.Duration
	RequireKnownID         bool // a new dynamic member gets MEMBER_ID_REQUIRED first (KIP-394)
	SupportsSkipAssignment bool // the client understands Response.SkipAssignment (KIP-814)
}

// Join handles JoinGroup for a new or existing member and returns the responses that are
// ready.
func (g *Group) Join(now time.Time, t Ticket, r JoinRequest) []Response {
	refuse := func(code int16, memberID string) []Response {
		g.respond(t, Response{Code: code, MemberID: memberID})
		return g.takeResponses()
	}
	pending := g.isPending(r.MemberID)
	m := g.members[r.MemberID]
	held := m.size() // bytes that this join replaces
	if pending {
		held += pendingSize(r.MemberID)
	}
	switch {
	case !g.hasCapacity(m):
		g.reject(now, m, r.MemberID)
		return refuse(errcode.GroupMaxSizeReached, "")
	case !g.supports(r.ProtocolType, r.Protocols):
		return refuse(errcode.InconsistentProtocol, r.MemberID)
	case g.bytes+r.Size()-held > g.limits.BytesMax:
		g.reject(now, nil, r.MemberID)
		return refuse(errcode.GroupMaxSizeReached, r.MemberID)
	}
	switch {
	case r.MemberID == "" && r.InstanceID != "":
		if old := g.members[g.static[r.InstanceID]]; old != nil {
			g.replaceStatic(now, t, old, r)
		} else {
			g.add(now, t, r.NewMemberID, r)
		}
	case r.MemberID == "" && r.RequireKnownID:
		if len(g.pending) >= g.limits.PendingMax {
			return refuse(errcode.CoordinatorNotAvailable, "")
		}
		g.addPending(r.NewMemberID, now.Add(r.SessionTimeout))
		return refuse(errcode.MemberIDRequired, r.NewMemberID)
	case r.MemberID == "":
		g.add(now, t, r.NewMemberID, r)
	case pending && r.InstanceID == "":
		g.add(now, t, r.MemberID, r)
	default:
		if code := g.validateMember(r.MemberID, r.InstanceID); code != 0 {
			return refuse(code, r.MemberID)
		}
		g.rejoin(now, t, m, r)
	}
	return g.takeResponses()
}

func (g *Group) isPending(id string) bool {
	_, ok := g.pending[id]
	return ok
}

// addPending records an issued member id until it is used or expires.
func (g *Group) addPending(id string, by time.Time) {
	g.removePending(id)
	g.pending[id] = by
	g.bytes += pendingSize(id)
}

// removePending deletes a member id if it is pending.
func (g *Group) removePending(id string) {
	if g.isPending(id) {
		delete(g.pending, id)
		g.bytes -= pendingSize(id)
	}
}

// hasCapacity reports whether m, which is nil for a new member, may join. During a rebalance
// only members that have rejoined count, so an oversized group loses the members that rejoin
// last.
func (g *Group) hasCapacity(m *Member) bool {
	switch g.state {
	case Empty:
		return true
	case PreparingRebalance:
		if m != nil && m.joinTicket != 0 {
			return true
		}
		waiting := 0
		for _, other := range g.members {
			if other.joinTicket != 0 {
				waiting++
			}
		}
		return waiting < g.limits.MembersMax
	}
	return m != nil || len(g.members) < g.limits.MembersMax
}

// reject removes the member or pending id whose join exceeded a limit.
func (g *Group) reject(now time.Time, m *Member, id string) {
	if m == nil && !g.isPending(id) {
		return
	}
	g.removePending(id)
	if m != nil {
		g.remove(m)
	}
	g.membersRemoved(now)
}

// supports reports whether at least one of the protocols is supported by all members.
func (g *Group) supports(protocolType string, protocols []Protocol) bool {
	if len(g.members) == 0 {
		return protocolType != "" && len(protocols) > 0
	}
	if protocolType != g.protocolType {
		return false
	}
	common := g.commonProtocols()
	return slices.ContainsFunc(protocols, func(p Protocol) bool { return common[p.Name] })
}

// commonProtocols returns the protocols that all members support. It runs in linear time,
// because clients control the length of the lists.
func (g *Group) commonProtocols() map[string]bool {
	var common map[string]bool
	for _, m := range g.members {
		known := make(map[string]bool, len(m.protocols))
		for _, p := range m.protocols {
			if common == nil || common[p.Name] {
				known[p.Name] = true
			}
		}
		common = known
	}
	return common
}

// selectProtocol lets each member vote for its preferred common protocol. The leader's
// preference breaks ties.
func (g *Group) selectProtocol() string {
	votes, common := map[string]int{}, g.commonProtocols()
	for _, m := range g.members {
		for _, p := range m.protocols {
			if common[p.Name] {
				votes[p.Name]++
				break
			}
		}
	}
	best := ""
	for _, p := range g.members[g.leader].protocols {
		if votes[p.Name] > votes[best] {
			best = p.Name
		}
	}
	return best
}

func (g *Group) add(now time.Time, t Ticket, id string, r JoinRequest) {
	g.removePending(id)
	if len(g.members) == 0 {
		g.protocolType, g.leader = r.ProtocolType, id
	}
	g.arrivals++
	m := &Member{
		ID: id, InstanceID: r.InstanceID, ClientID: r.ClientID, ClientHost: r.ClientHost,
		arrival: g.arrivals, isNew: true, joinTicket: t,
		// A new member cannot heartbeat yet, and the group does not see disconnects. Remove
		// it if the join phase takes this long. A live client retries.
		deadline: now.Add(g.limits.NewMemberTimeout),
	}
	m.update(r)
	g.members[id] = m
	g.bytes += m.size()
	if m.InstanceID != "" {
		g.static[m.InstanceID] = id
	}
	if g.state == PreparingRebalance {
		g.newMemberAdded = g.initialRebalance
		g.maybeCompleteJoin(now)
		return
	}
	g.prepareRebalance(now)
}

// rejoin handles JoinGroup from an existing member.
func (g *Group) rejoin(now time.Time, t Ticket, m *Member, r JoinRequest) {
	same := m.hasProtocols(r.Protocols)
	switch {
	case g.state == CompletingRebalance && same, // the first response was lost
		g.state == Stable && same && m.ID != g.leader:
		m.deadline = now.Add(m.sessionTimeout)
		g.respond(t, g.joinResponse(m))
		return
	}
	// A leader rejoins with unchanged metadata to force a new assignment, for example after
	// partitions were added.
	g.awaitJoin(t, m, r)
	if g.state == PreparingRebalance {
		g.maybeCompleteJoin(now)
		return
	}
	g.prepareRebalance(now)
}

// awaitJoin updates m from r and makes it wait for the end of the join phase.
func (g *Group) awaitJoin(t Ticket, m *Member, r JoinRequest) {
	g.bytes -= m.size()
	m.update(r)
	g.bytes += m.size()
	g.respond(m.joinTicket, Response{Code: errcode.RebalanceInProgress, MemberID: m.ID}) // supersedes an earlier request of this member
	m.joinTicket = t
}

// replaceStatic gives a restarted static member a new id and fences the old id.
//
// As in Kafka, a stable group stays stable unless its selected protocol would change.
// Metadata is not compared, because sticky assignors change it on every start.
func (g *Group) replaceStatic(now time.Time, t Ticket, old *Member, r JoinRequest) {
	fenced := Response{Code: errcode.FencedInstanceID, MemberID: old.ID, Assignment: []byte{}}
	g.respond(old.joinTicket, fenced)
	g.respond(old.syncTicket, fenced)
	leader := g.leader
	m := *old
	m.ID, m.joinTicket, m.syncTicket = r.NewMemberID, 0, 0
	m.ClientID, m.ClientHost = r.ClientID, r.ClientHost
	m.deadline = now.Add(r.SessionTimeout)
	g.bytes -= old.size()
	g.bytes += m.size()
	delete(g.members, old.ID)
	g.members[m.ID] = &m
	g.static[m.InstanceID] = m.ID
	if leader == old.ID {
		g.leader = m.ID
	}
	g.awaitJoin(t, &m, r)
	switch {
	case g.state == PreparingRebalance:
		g.maybeCompleteJoin(now)
	case g.state == Stable && g.selectProtocol() == g.protocol:
		m.joinTicket = 0
		a := g.joinResponse(&m)
		if m.ID == g.leader && r.SupportsSkipAssignment {
			a.SkipAssignment = true
		} else if m.ID == g.leader {
			// An older client would assign again. Report its old id as the leader, so that
			// it acts as a follower.
			a.Leader, a.Members = leader, nil
		}
		g.respond(t, a)
	default:
		// The leader may be assigning to the old id at this moment.
		g.prepareRebalance(now)
	}
}

// remove deletes a member and fails its waiting requests.
func (g *Group) remove(m *Member) {
	gone := Response{Code: errcode.UnknownMemberID, MemberID: m.ID, Assignment: []byte{}}
	g.respond(m.joinTicket, gone)
	g.respond(m.syncTicket, gone)
	m.joinTicket, m.syncTicket = 0, 0
	delete(g.members, m.ID)
	if m.InstanceID != "" {
		delete(g.static, m.InstanceID)
	}
	g.bytes -= m.size()
	if g.leader == m.ID {
		g.leader = ""
		if rest := g.Members(); len(rest) > 0 {
			g.leader = rest[0].ID
		}
	}
}

// snapshot copies the members, so that a response can be encoded while the group changes.
func (g *Group) snapshot() []*Member {
	all := g.Members()
	for i, m := range all {
		c := *m
		all[i] = &c
	}
	return all
}
