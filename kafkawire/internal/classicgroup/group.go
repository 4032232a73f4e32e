package classicgroup

import (
	"time"

	"queenmq/kafkawire/internal/errcode"
)

// State is the state of a classic group.
//
//	from                  to                    when
//	Empty                 PreparingRebalance    a member joins
//	PreparingRebalance    CompletingRebalance   all members have joined, or the phase times out
//	PreparingRebalance    Empty                 no member is left
//	CompletingRebalance   Stable                the leader sends the assignments
//	CompletingRebalance   PreparingRebalance    a member joins, changes, leaves or misses SyncGroup
//	Stable                PreparingRebalance    the same
type State int8

const (
	Empty State = iota
	PreparingRebalance
	CompletingRebalance
	Stable
)

// String returns Kafka's name for the state.
func (s State) String() string {
	return [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable"}[s]
}

// Ticket identifies a request that waits for a response. Zero means no request.
type Ticket uint64

// Response is the result of a JoinGroup or SyncGroup request.
type Response struct {
	Ticket         Ticket
	Code           int16
	MemberID       string
	Generation     int32
	ProtocolType   string
	Protocol       string
	Leader         string
	Members        []*Member // sent to the leader only
	SkipAssignment bool      // the leader need not assign (KIP-814)
	Assignment     []byte    // never nil in a response to Sync
}

// Limits configures one group. kafkawire.GroupConfig documents the values.
type Limits struct {
	MembersMax       int
	PendingMax       int
	BytesMax         int
	InitialDelay     time.Duration
	NewMemberTimeout time.Duration
	EmptyRetention   time.Duration // 0 makes a group removable as soon as it is empty
}

// Group is one classic group. It is not safe for concurrent use. Every ticket passed to Join
// or Sync gets exactly one response, from that call or from a later one.
type Group struct {
	limits Limits

	state        State
	generation   int32
	protocolType string
	protocol     string // selected for the generation; "" while empty
	leader       string // member id; "" without members

	members  map[string]*Member
	static   map[string]string    // instance id → member id
	pending  map[string]time.Time // member id issued but not yet used (KIP-394) → expiry
	arrivals uint64               // number of members ever added, used to order them
	bytes    int                  // see Member.size and pendingSize

	// The join phase, in state PreparingRebalance.
	initialRebalance bool          // the group was empty, so the full initial delay applies
	joinDeadline     time.Time     // latest end of the join phase
	delayLeft        time.Duration // how far new members may still extend an initial rebalance
	newMemberAdded   bool          // a member joined the initial rebalance since joinDeadline was set

	// An empty group is retained until it has expired.
	emptySince time.Time
	expired    bool

	// syncDeadline is when members that have not sent SyncGroup are removed. It is zero once
	// all members have sent it.
	syncDeadline time.Time

	responses []Response // collected by the call in progress
}

// New returns an empty group.
func New(l Limits) *Group {
	return &Group{
		limits: l, members: map[string]*Member{},
		static: map[string]string{}, pending: map[string]time.Time{},
	}
}

// Removable reports whether the group is empty and need not be retained.
func (g *Group) Removable() bool {
	return g.idle() && (g.generation == 0 || g.expired)
}

// idle reports whether the group has neither members nor pending member ids.
func (g *Group) idle() bool {
	return g.state == Empty && len(g.members) == 0 && len(g.pending) == 0
}

// Heartbeat extends a member's session and returns an error code. REBALANCE_IN_PROGRESS
// tells the member to rejoin.
func (g *Group) Heartbeat(now time.Time, memberID, instanceID string, generation int32) int16 {
	if code := g.validateGeneration(memberID, instanceID, generation); code != 0 {
		return code
	}
	m := g.members[memberID]
	m.deadline = now.Add(m.sessionTimeout)
	if g.state == PreparingRebalance {
		return errcode.RebalanceInProgress
	}
	return 0
}

// ValidateCommit returns the error code for an OffsetCommit, which also counts as a
// heartbeat. A negative generation means manual assignment or an admin client, and is
// allowed only in an empty group.
func (g *Group) ValidateCommit(now time.Time, memberID, instanceID string, generation int32) int16 {
	if generation < 0 && g.state == Empty {
		return 0
	}
	if generation < 0 && memberID == "" && instanceID == "" {
		return errcode.UnknownMemberID
	}
	if code := g.validateGeneration(memberID, instanceID, generation); code != 0 {
		return code
	}
	m := g.members[memberID]
	m.deadline = now.Add(m.sessionTimeout)
	if g.state == CompletingRebalance {
		return errcode.RebalanceInProgress
	}
	return 0
}

// validateGeneration checks that the sender is a member of the current generation.
func (g *Group) validateGeneration(memberID, instanceID string, generation int32) int16 {
	if code := g.validateMember(memberID, instanceID); code != 0 {
		return code
	}
	if generation != g.generation {
		return errcode.IllegalGeneration
	}
	return 0
}

func (g *Group) validateMember(memberID, instanceID string) int16 {
	if instanceID != "" {
		switch id, ok := g.static[instanceID]; {
		case !ok:
			return errcode.UnknownMemberID
		case id != memberID:
			return errcode.FencedInstanceID
		}
	}
	if g.members[memberID] == nil {
		return errcode.UnknownMemberID
	}
	return 0
}

// MemberRef identifies a member by member id, instance id or both.
type MemberRef struct{ MemberID, InstanceID string }

// Leave removes members. It returns one error code per member, and the responses that are
// ready.
func (g *Group) Leave(now time.Time, leaving []MemberRef) ([]int16, []Response) {
	codes := make([]int16, len(leaving))
	removed := false
	for i, l := range leaving {
		id := l.MemberID
		if id == "" && l.InstanceID != "" { // an operator removes a static member
			id = g.static[l.InstanceID]
		}
		if g.isPending(id) {
			g.removePending(id)
			removed = true
			continue
		}
		codes[i] = g.validateMember(id, l.InstanceID)
		if codes[i] == 0 {
			g.remove(g.members[id])
			removed = true
		}
	}
	if removed {
		g.membersRemoved(now)
	}
	return codes, g.takeResponses()
}

// Tick processes the deadlines that have passed and returns the responses that are ready.
func (g *Group) Tick(now time.Time) []Response {
	for id, by := range g.pending {
		if !now.Before(by) {
			g.removePending(id) // it has no partitions, so it starts no rebalance
		}
	}
	removed := false
	for _, m := range g.Members() {
		if m.canExpire() && !now.Before(m.deadline) {
			g.remove(m)
			removed = true
		}
	}
	if removed {
		g.membersRemoved(now)
	}
	g.maybeCompleteJoin(now)
	if !g.syncDeadline.IsZero() && !now.Before(g.syncDeadline) {
		for _, m := range g.Members() {
			if m.syncPending {
				g.remove(m)
			}
		}
		g.syncDeadline = time.Time{}
		g.prepareRebalance(now)
	}
	if g.idle() && !now.Before(g.emptySince.Add(g.limits.EmptyRetention)) {
		g.expired = true
	}
	if g.state == PreparingRebalance && !now.Before(g.joinDeadline) {
		if g.initialRebalance && g.newMemberAdded && g.delayLeft > 0 {
			step := min(g.limits.InitialDelay, g.delayLeft)
			g.newMemberAdded = false
			g.delayLeft = max(g.delayLeft-g.limits.InitialDelay, 0)
			g.joinDeadline = now.Add(step)
		} else {
			g.completeJoin(now)
		}
	}
	return g.takeResponses()
}

// ExtendSession restarts a member's session. With rebalancing, it also restarts the time for a SyncGroup that is due.
func (g *Group) ExtendSession(now time.Time, memberID string, rebalancing bool) {
	m := g.members[memberID]
	if m == nil {
		return
	}
	postpone(&m.deadline, now.Add(m.sessionTimeout))
	if rebalancing && m.syncPending {
		postpone(&g.syncDeadline, now.Add(m.rebalanceTimeout))
	}
}

// SessionTimeout returns a member's session timeout, or 0 if there is no such member.
func (g *Group) SessionTimeout(memberID string) time.Duration {
	if m := g.members[memberID]; m != nil {
		return m.sessionTimeout
	}
	return 0
}

// postpone moves a deadline that is set and lies before by.
func postpone(deadline *time.Time, by time.Time) {
	if !deadline.IsZero() && deadline.Before(by) {
		*deadline = by
	}
}

// Resume restarts the timeouts after a period in which members could not reach the group.
func (g *Group) Resume(now time.Time) {
	for _, m := range g.members {
		postpone(&m.deadline, now.Add(m.sessionTimeout))
	}
	if g.state == PreparingRebalance && !g.initialRebalance {
		postpone(&g.joinDeadline, now.Add(g.rebalanceTimeout()))
	}
	postpone(&g.syncDeadline, now.Add(g.rebalanceTimeout()))
}

// NextDeadline returns when Tick must next be called, or zero if there is no deadline.
func (g *Group) NextDeadline() time.Time {
	if g.idle() && g.generation > 0 && !g.expired {
		return g.emptySince.Add(g.limits.EmptyRetention)
	}
	var at time.Time
	sooner := func(t time.Time) {
		if at.IsZero() || t.Before(at) {
			at = t
		}
	}
	for _, m := range g.members {
		if m.canExpire() {
			sooner(m.deadline)
		}
	}
	for _, by := range g.pending {
		sooner(by)
	}
	if g.state == PreparingRebalance {
		sooner(g.joinDeadline)
	}
	if !g.syncDeadline.IsZero() {
		sooner(g.syncDeadline)
	}
	return at
}

// respond queues a response for ticket t, unless t is zero.
func (g *Group) respond(t Ticket, a Response) {
	if t != 0 {
		a.Ticket = t
		g.responses = append(g.responses, a)
	}
}

func (g *Group) takeResponses() []Response {
	responses := g.responses
	g.responses = nil
	return responses
}

// Expire ends the retention of an empty group, which makes it Removable.
func (g *Group) Expire() { g.expired = true }
