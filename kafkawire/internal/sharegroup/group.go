// Package sharegroup is the membership state machine of Kafka's share groups (KIP-932).
//
// Create a group with [New] and pass it requests with [Group.Heartbeat]. Call [Group.Tick] at
// [Group.NextDeadline]. The package has no locks, clocks or I/O.
//
// An assignment only tells members where to fetch. Record locks keep them apart, so several
// members may read one partition, and nothing is revoked before it is assigned again.
package sharegroup

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/kafkawire/internal/errcode"
)

// The member epochs with which a heartbeat joins and leaves.
const (
	EpochJoin  int32 = 0
	EpochLeave int32 = -1
)

// Limits configures one group. kafkawire.GroupConfig documents the values.
type Limits struct{ MembersMax, BytesMax int }

// Group is one share group. It is not safe for concurrent use.
type Group struct {
	limits          Limits
	members         []*Member // in join order
	bytes           int
	epoch           int32 // rises when a member or its topics change
	assignmentEpoch int32 // group epoch at which the assignments were computed
}

// Topic is a topic that can be assigned.
type Topic struct {
	ID         uuid.UUID
	Name       string
	Partitions int32 // at least 1
}

// Subscription is the immutable set of topics that a member asks for.
type Subscription struct {
	Names  []string // sorted
	Topics []Topic  // the topics among Names that exist, in the same order
}

// Assignment maps topic ids to ascending partition numbers. It is immutable.
type Assignment map[uuid.UUID][]int32

// Profile describes a member. Each heartbeat replaces it.
type Profile struct {
	ID                   string
	Rack                 *string // nil in a heartbeat keeps the previous value
	User                 string  // for the limits of the coordinator
	ClientID, ClientHost string
	Subscription         Subscription
	SessionTimeout       time.Duration
}

// Estimated memory of a member and of each subscribed topic, besides their strings.
const (
	memberOverhead = 512
	topicOverhead  = 128
)

// Size returns the bytes counted against Limits.BytesMax.
func (p *Profile) Size() int {
	n := memberOverhead + len(p.ID) + len(p.ClientID)
	if p.Rack != nil {
		n += len(*p.Rack)
	}
	for _, name := range p.Subscription.Names {
		n += topicOverhead + len(name)
	}
	return n
}

// Member is one client in a group. Only its Group modifies it.
type Member struct {
	Profile
	Epoch      int32
	Assignment Assignment
	// reportedEpoch is the epoch of the latest heartbeat. The client repeats it if it lost the response.
	reportedEpoch int32
	deadline      time.Time
}

// Response is the result of a heartbeat.
type Response struct {
	Code       int16
	Message    string // explains a non-zero Code
	Epoch      int32
	Assignment Assignment // changes only together with Epoch
}

// Failure returns an error response with a formatted message.
func Failure(code int16, format string, args ...any) Response {
	return Response{Code: code, Message: fmt.Sprintf(format, args...)}
}

// New returns an empty group.
func New(l Limits) *Group { return &Group{limits: l} }

// Heartbeat adds, updates or removes a member, depending on the epoch.
func (g *Group) Heartbeat(now time.Time, p Profile, epoch int32) Response {
	m := g.Member(p.ID)
	switch {
	case m == nil && epoch != EpochJoin:
		return Failure(errcode.UnknownMemberID, "the group has no member %q", p.ID)
	case m == nil && len(g.members) >= g.limits.MembersMax:
		return Failure(errcode.GroupMaxSizeReached, "the group has reached its limit of %d members", len(g.members))
	case epoch == EpochLeave:
		g.remove(func(other *Member) bool { return other == m })
		return Response{Epoch: EpochLeave}
	case epoch != EpochJoin && epoch != m.Epoch && epoch != m.reportedEpoch:
		return Failure(errcode.FencedMemberEpoch, "epoch %d is not the current member epoch %d; rejoin the group", epoch, m.Epoch)
	}
	others := g.bytes
	if m != nil {
		others -= m.Size()
		if p.Rack == nil {
			p.Rack = m.Rack
		}
	}
	if others+p.Size() > g.limits.BytesMax {
		return Failure(errcode.GroupMaxSizeReached, "the group's subscriptions exceed the limit of %d bytes", g.limits.BytesMax)
	}
	if m == nil || !slices.Equal(m.Subscription.Topics, p.Subscription.Topics) {
		g.bumpEpoch()
	}
	if m == nil {
		m = &Member{}
		g.members = append(g.members, m)
	}
	m.Profile, g.bytes = p, others+p.Size()
	if g.assignmentEpoch != g.epoch {
		assign(g.members)
		g.assignmentEpoch = g.epoch
	}
	m.Epoch, m.reportedEpoch, m.deadline = g.epoch, epoch, now.Add(p.SessionTimeout)
	return Response{Epoch: m.Epoch, Assignment: m.Assignment}
}

// bumpEpoch makes the next heartbeat compute new assignments. The epoch wraps around to 1.
func (g *Group) bumpEpoch() { g.epoch = g.epoch%math.MaxInt32 + 1 }

func (g *Group) remove(matches func(*Member) bool) {
	g.members = slices.DeleteFunc(g.members, func(m *Member) bool {
		if !matches(m) {
			return false
		}
		g.bytes -= m.Size()
		g.bumpEpoch()
		return true
	})
}

// Tick removes the members whose session has expired.
func (g *Group) Tick(now time.Time) {
	g.remove(func(m *Member) bool { return !now.Before(m.deadline) })
}

// Resume restarts the sessions after a period in which members could not reach the group.
func (g *Group) Resume(now time.Time) {
	for _, m := range g.members {
		m.deadline = now.Add(m.SessionTimeout)
	}
}

// NextDeadline returns when Tick must next be called, or zero for an empty group.
func (g *Group) NextDeadline() (at time.Time) {
	for _, m := range g.members {
		if at.IsZero() || m.deadline.Before(at) {
			at = m.deadline
		}
	}
	return at
}

// Member returns the member with this id, or nil.
func (g *Group) Member(id string) *Member {
	if i := slices.IndexFunc(g.members, func(m *Member) bool { return m.ID == id }); i >= 0 {
		return g.members[i]
	}
	return nil
}

// Members returns the members in join order. The caller must not modify them.
func (g *Group) Members() []*Member { return g.members }

// Bytes returns the memory counted against Limits.BytesMax.
func (g *Group) Bytes() int { return g.bytes }

// Epochs returns the group epoch, and the group epoch at which the assignments were computed.
func (g *Group) Epochs() (group, assignment int32) { return g.epoch, g.assignmentEpoch }

// Kafka's names for the states of a share group.
const (
	StateEmpty  = "Empty"
	StateStable = "Stable" // the group has members
)
