package consumergroup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
)

// memberState is a member's progress towards its target assignment.
type memberState int8

const (
	stateStable     memberState = iota // holds its whole target
	stateUnrevoked                     // must release partitions before it gets the new epoch
	stateUnreleased                    // has the new epoch and waits for others to release partitions
)

// Member is one client in a group. Only its Group modifies it.
type Member struct {
	ID               string
	InstanceID       string // "" for a dynamic member
	Rack             *string
	ClientID         string
	ClientHost       string
	rebalanceTimeout time.Duration
	sessionTimeout   time.Duration     // 0 for Limits.SessionTimeout
	assignor         string            // "" for no preference
	TopicNames       []string          // subscription, sorted
	Regex            string            // subscription; "" for none
	hidden           []uuid.UUID       // matches of Regex that the member may not see, sorted
	ClassicProtocols []ClassicProtocol // empty for a KIP-848 member

	arrival uint64
	state   memberState
	// Epoch is the member epoch, or EpochStaticLeave. A client that lost a response may
	// still send previousEpoch.
	Epoch, previousEpoch int32
	Target               PartitionSet // computed by the assignor
	Assigned             PartitionSet // may be consumed now
	revoking             PartitionSet // must be released, in stateUnrevoked
	responseLost         bool         // see Group.ResponsesLost

	deadline        time.Time // end of the session
	revokeDeadline  time.Time // zero except in stateUnrevoked
	classicDeadline time.Time // for the JoinGroup or SyncGroup that is due, if any
}

// Member epochs with which a heartbeat leaves the group. With EpochStaticLeave, a static
// member keeps its assignment until its session expires.
const (
	EpochLeave       int32 = -1
	EpochStaticLeave int32 = -2
)

// memberOverhead estimates the bytes a member uses besides the strings its client sent.
const memberOverhead = 512

// size returns the bytes counted against Limits.BytesMax. Partitions are not counted: the
// catalog limits them.
func (m *Member) size() int {
	if m == nil {
		return 0
	}
	n := memberOverhead + len(m.ID) + len(m.InstanceID) + len(m.ClientID) + len(m.Regex)
	if m.Rack != nil {
		n += len(*m.Rack)
	}
	for _, name := range m.TopicNames {
		n += 16 + len(name)
	}
	for _, p := range m.ClassicProtocols {
		n += 64 + len(p.Name) + len(p.Metadata)
	}
	return n
}

// subscriptionKey is equal for members with the same subscription.
func (m *Member) subscriptionKey() string {
	return fmt.Sprint(m.hidden) + m.Regex + "\x00" + strings.Join(m.TopicNames, "\x00")
}

// expiry returns when the member is removed unless it makes progress.
func (m *Member) expiry() time.Time {
	at := m.deadline
	for _, t := range []time.Time{m.revokeDeadline, m.classicDeadline} {
		if !t.IsZero() && t.Before(at) {
			at = t
		}
	}
	return at
}

// reconciled reports whether the member holds its full target of the given epoch.
func (m *Member) reconciled(epoch int32) bool {
	return m.state == stateStable && m.Epoch == epoch
}

// setEpoch sets the member epoch and remembers the previous one, even if they are equal.
func (m *Member) setEpoch(epoch int32) {
	m.previousEpoch, m.Epoch = m.Epoch, epoch
}

// HeartbeatRequest is a validated ConsumerGroupHeartbeat request. A nil field is unchanged
// since the last heartbeat.
type HeartbeatRequest struct {
	MemberID         string
	InstanceID       string // "" for a dynamic member
	Epoch            int32
	Rack             *string
	RebalanceTimeout time.Duration // negative if unchanged
	TopicNames       []string      // sorted
	Regex            *string       // must have passed CheckRegex
	Assignor         *string       // must be one of AssignorNames
	Owned            PartitionSet  // valid if HasOwned is set
	HasOwned         bool
	User             string // for the limits of the coordinator
	ClientID         string
	ClientHost       string
	SessionTimeout   time.Duration     // 0 for Limits.SessionTimeout
	ClassicProtocols []ClassicProtocol // set only for ClassicJoin
	Repeated         bool              // submitted again after Response.Wait
	// Hides, if set, excludes topics from the matches of the member's regex.
	Hides func(topic string) bool
}

// Size estimates the bytes that the group would store for this request.
func (r *HeartbeatRequest) Size() int {
	n := memberOverhead + len(r.MemberID) + len(r.InstanceID) + len(r.ClientID) + len(orEmpty(r.Rack)) + len(orEmpty(r.Regex))
	for _, name := range r.TopicNames {
		n += 16 + len(name)
	}
	return n
}

// full reports whether the request carries all fields. Its response then carries the
// assignment.
func (r *HeartbeatRequest) full() bool {
	return r.RebalanceTimeout >= 0 && (r.TopicNames != nil || r.Regex != nil) && r.HasOwned
}

// apply copies the fields that r sets and reports whether the subscription changed.
func (m *Member) apply(r *HeartbeatRequest) (changed bool) {
	m.ClientID, m.ClientHost = r.ClientID, r.ClientHost
	if m.Classic() && r.TopicNames == nil { // its successor subscribes by regex only
		m.TopicNames, changed = nil, true
	}
	m.sessionTimeout, m.ClassicProtocols, m.classicDeadline = r.SessionTimeout, r.ClassicProtocols, time.Time{}
	if r.InstanceID != "" {
		m.InstanceID = r.InstanceID
	}
	if r.Rack != nil {
		m.Rack = r.Rack
	}
	if r.RebalanceTimeout >= 0 {
		m.rebalanceTimeout = r.RebalanceTimeout
	}
	if r.Assignor != nil {
		m.assignor = *r.Assignor
	}
	if r.TopicNames != nil && !slices.Equal(r.TopicNames, m.TopicNames) {
		m.TopicNames, changed = r.TopicNames, true
	}
	if r.Regex != nil && *r.Regex != m.Regex {
		m.Regex, changed = *r.Regex, true
	}
	return changed
}

func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// RebalanceTimeout returns the longest time between two polls of the member's application.
func (m *Member) RebalanceTimeout() time.Duration { return m.rebalanceTimeout }
