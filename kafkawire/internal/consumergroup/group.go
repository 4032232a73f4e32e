package consumergroup

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/kafkawire/internal/errcode"
)

// Limits configures one group. kafkawire.GroupConfig documents the values.
type Limits struct {
	MembersMax     int
	BytesMax       int
	RegexesMax     int
	SessionTimeout time.Duration
	EmptyRetention time.Duration
	InitialDelay   time.Duration
}

// Group is one KIP-848 consumer group. It is not safe for concurrent use.
type Group struct {
	limits Limits

	epoch           int32 // 0 before the first member
	assignmentEpoch int32 // group epoch at which the targets were computed

	members  map[string]*Member
	static   map[string]string // instance id → member id
	arrivals uint64            // number of members ever added, used to order them
	bytes    int               // see Member.size

	classicMembers int       // how many members are Classic
	gatherUntil    time.Time // end of the initial delay

	// owners maps each partition to the one member that holds it or is still revoking it.
	owners map[TopicPartition]owner

	names   map[string]int // topic name → number of subscribers
	regexes map[string]*regexSubscription
	image   *TopicImage
	topics  map[uuid.UUID]int32 // topic subscribed by name or regex → partition count

	emptySince time.Time // when the last member left
	expired    bool      // the retention of the empty group has ended
}

// owner is the holder of a partition and the epoch at which it received the partition.
type owner struct {
	member *Member
	since  int32
}

// Response is the result of a heartbeat.
type Response struct {
	Code     int16
	Message  string // explains a non-zero Code
	MemberID string
	Epoch    int32
	// Assignment holds the partitions that the member may consume. It goes on the wire only
	// if SendAssignment is set.
	Assignment     PartitionSet
	SendAssignment bool
	// Wait, if not zero, replaces all other fields: the group is gathering its first members.
	// Repeat the heartbeat after this time, and send the client that response.
	Wait time.Duration
}

// Failure returns an error response with a formatted message.
func Failure(code int16, format string, args ...any) Response {
	return Response{Code: code, Message: fmt.Sprintf(format, args...)}
}

// New returns an empty group.
func New(l Limits) *Group {
	return &Group{
		limits: l, members: map[string]*Member{}, static: map[string]string{},
		owners: map[TopicPartition]owner{}, names: map[string]int{}, regexes: map[string]*regexSubscription{},
	}
}

// Removable reports whether the group is empty and need not be retained.
func (g *Group) Removable() bool {
	return len(g.members) == 0 && (g.epoch == 0 || g.expired)
}

// Heartbeat adds or updates a member and moves it one step towards its target assignment.
func (g *Group) Heartbeat(now time.Time, r *HeartbeatRequest, image *TopicImage) Response {
	m, refused := g.resolveMember(r)
	if m == nil {
		return refused
	}
	if len(g.members) == 0 {
		g.gatherUntil = now.Add(g.limits.InitialDelay)
	}
	return g.step(now, m, r, image)
}

// step applies a request to m, which may be new, and reconciles m.
func (g *Group) step(now time.Time, m *Member, r *HeartbeatRequest, image *TopicImage) Response {
	next := *m
	changed := next.apply(r)
	added := g.members[m.ID] != m
	size := m.size()
	if added {
		size = 0
	}
	regex := 0
	if next.Regex != "" && g.regexes[next.Regex] == nil {
		steps, _ := CheckRegex(next.Regex) // already validated by the caller
		regex = steps * regexStepBytes
	}
	switch {
	case g.bytes+next.size()-size+regex > g.limits.BytesMax:
		return Failure(errcode.GroupMaxSizeReached, "the group's subscriptions exceed the limit of %d bytes", g.limits.BytesMax)
	case next.Regex != "" && g.regexes[next.Regex] == nil && g.regexesWithout(m) >= g.limits.RegexesMax:
		return Failure(errcode.InvalidRequest, "the group has reached its limit of %d subscription regexes", g.limits.RegexesMax)
	}
	before, resend := m.Assigned, m.responseLost
	next.responseLost = false
	g.updateMember(m, next, r)
	changed = changed || added && g.epoch == 0
	topicsChanged := g.refreshTopics(image, changed || added)
	changed = g.refreshHidden(m, r.Hides) || changed
	if topicsChanged || changed {
		g.bumpEpoch()
	}
	if now.Before(g.gatherUntil) {
		m.deadline = g.gatherUntil.Add(g.sessionOf(m))
		return Response{Wait: g.gatherUntil.Sub(now)}
	}
	if g.epoch > g.assignmentEpoch {
		g.computeTargets()
	}
	if !m.reconciled(g.assignmentEpoch) || changed {
		g.reconcile(now, m, changed, r)
	}
	m.deadline = now.Add(g.sessionOf(m))
	return Response{
		MemberID: m.ID, Epoch: m.Epoch, Assignment: m.Assigned,
		SendAssignment: r.Epoch == 0 || r.full() || resend || !slices.Equal(before, m.Assigned),
	}
}

func (g *Group) sessionOf(m *Member) time.Duration {
	return cmp.Or(m.sessionTimeout, g.limits.SessionTimeout)
}

// SessionTimeout returns a member's session timeout, or 0 if there is no such member.
func (g *Group) SessionTimeout(memberID string) time.Duration {
	if m := g.members[memberID]; m != nil {
		return g.sessionOf(m)
	}
	return 0
}

// ExtendSession restarts a member's session. With rebalancing, it also restarts the time in which a classic member must
// send its next JoinGroup or SyncGroup. The time for revoking partitions stays, or a member could keep them by rejoining.
func (g *Group) ExtendSession(now time.Time, memberID string, rebalancing bool) {
	m := g.members[memberID]
	if m == nil {
		return
	}
	if m.deadline.Before(now.Add(g.sessionOf(m))) {
		m.deadline = now.Add(g.sessionOf(m))
	}
	if rebalancing && !m.classicDeadline.IsZero() {
		m.classicDeadline = now.Add(m.rebalanceTimeout)
	}
}

// Resume restarts the timeouts after a period in which members could not reach the group.
func (g *Group) Resume(now time.Time) {
	for id, m := range g.members {
		g.ExtendSession(now, id, true)
		if by := now.Add(m.rebalanceTimeout); !m.revokeDeadline.IsZero() && m.revokeDeadline.Before(by) {
			m.revokeDeadline = by
		}
	}
}

// resolveMember returns the sender of a heartbeat, or a new member if the sender is joining.
// On failure it returns nil and the error response.
func (g *Group) resolveMember(r *HeartbeatRequest) (*Member, Response) {
	m := g.members[r.MemberID]
	if r.Repeated && (m == nil || m.Epoch == EpochStaticLeave) {
		return nil, Failure(errcode.UnknownMemberID, "member %q left the group while its join was waiting", r.MemberID)
	}
	if m != nil && m.Classic() {
		return nil, Failure(errcode.UnknownMemberID, "member %q uses the classic protocol; join with another member id", m.ID)
	}
	if r.InstanceID != "" {
		s := g.members[g.static[r.InstanceID]]
		switch {
		case s == nil && r.Epoch != 0:
			return nil, Failure(errcode.UnknownMemberID, "the group has no member with instance id %q", r.InstanceID)
		case s != nil && s == m && s.Epoch == 0: // its join is repeated after the initial delay
		case s != nil && m == nil && r.Epoch == 0 && s.Classic(): // a classic static member stops without leaving
			m = s
		case s != nil && r.Epoch == 0 && s.Epoch != EpochStaticLeave && (s != m || !s.responseLost):
			return nil, Failure(errcode.UnreleasedInstanceID, "instance id %q is used by member %q, which has not left", r.InstanceID, s.ID)
		case s != nil && r.Epoch != 0 && s.ID != r.MemberID:
			return nil, Failure(errcode.FencedInstanceID, "instance id %q is used by member %q", r.InstanceID, s.ID)
		case s != nil && m != nil && s != m:
			return nil, Failure(errcode.InvalidRequest, "member id %q belongs to another member", r.MemberID)
		case s != nil:
			m = s
		}
	}
	switch {
	case m == nil && r.Epoch != 0:
		return nil, Failure(errcode.UnknownMemberID, "the group has no member %q", r.MemberID)
	case m == nil && len(g.members) >= g.limits.MembersMax:
		return nil, Failure(errcode.GroupMaxSizeReached, "the group has reached its limit of %d members", len(g.members))
	case m == nil:
		return &Member{ID: r.MemberID, rebalanceTimeout: -1}, Response{}
	case r.Epoch == 0 || r.Epoch == m.Epoch:
	case r.Epoch > m.Epoch:
		return nil, Failure(errcode.FencedMemberEpoch, "epoch %d is above the current member epoch %d; release all partitions and rejoin", r.Epoch, m.Epoch)
	case r.Epoch != m.previousEpoch || !r.HasOwned && !m.responseLost || !r.Owned.subsetOf(m.Assigned):
		return nil, Failure(errcode.FencedMemberEpoch, "epoch %d is below the current member epoch %d; release all partitions and rejoin", r.Epoch, m.Epoch)
	}
	return m, Response{}
}

// updateMember replaces m with next and updates the indexes. A returning static member keeps
// its assignment under its new member id.
func (g *Group) updateMember(m *Member, next Member, r *HeartbeatRequest) {
	if s := g.regexes[next.Regex]; s != nil { // pin the regex, so that reindexing does not recompile it
		s.members++
		defer func() { s.members-- }()
	}
	if g.members[m.ID] == m {
		g.unindex(m)
	} else {
		g.arrivals++
		next.arrival = g.arrivals
	}
	*m = next
	if m.ID != r.MemberID || m.Epoch == EpochStaticLeave {
		m.ID, m.Epoch, m.previousEpoch, m.state, m.revokeDeadline = r.MemberID, 0, 0, stateStable, time.Time{}
	}
	if r.Epoch == 0 && !r.HasOwned {
		panic("BUG: a joining member did not report its owned partitions")
	}
	g.index(m)
}

// bumpEpoch raises the group epoch, which invalidates the target assignment.
func (g *Group) bumpEpoch() {
	if g.epoch == math.MaxInt32 { // wrap around; each member follows with its next heartbeat
		g.epoch, g.assignmentEpoch = 0, 0
	}
	g.epoch++
}

// computeTargets runs the assignor. It includes static members that left temporarily.
func (g *Group) computeTargets() {
	members := make([]*Member, 0, len(g.members))
	for _, m := range g.members {
		members = append(members, m)
	}
	slices.SortFunc(members, func(a, b *Member) int { return cmp.Compare(a.ID, b.ID) })
	same := map[string][]uuid.UUID{} // most members share one subscription
	as := make([]assignee, len(members))
	for i, m := range members {
		topics, ok := same[m.subscriptionKey()]
		if !ok {
			topics = g.topicsOf(m)
			same[m.subscriptionKey()] = topics
		}
		as[i] = assignee{id: m.ID, topics: topics, current: m.Target}
	}
	for i, target := range assignorNamed(g.Assignor())(as, g.topics) {
		members[i].Target = target
	}
	g.assignmentEpoch = g.epoch
}

// Assignor returns the name of the assignor that most members request, or the default.
func (g *Group) Assignor() string {
	votes := map[string]int{}
	for _, m := range g.members {
		if m.assignor != "" {
			votes[m.assignor]++
		}
	}
	best := assignors[0].name
	for _, a := range assignors {
		if votes[a.name] > votes[best] {
			best = a.name
		}
	}
	return best
}

// Expire ends the retention of an empty group, which makes it Removable.
func (g *Group) Expire() { g.expired = true }
