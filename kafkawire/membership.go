package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

const brokerQueryTimeout = 5 * time.Second

// HasGroupMembers reports whether this broker coordinates a group that has members.
func (s *Server) HasGroupMembers() bool {
	for _, members := range s.groups.MemberCounts() {
		if members > 0 {
			return true
		}
	}
	return false
}

// GroupStates returns the state of each group that a user may see, from all brokers. If a
// broker does not respond, it returns the other brokers' groups and an error.
func (s *Server) GroupStates(ctx context.Context, as *access.Identity) (map[string]string, error) {
	states := make(map[string]string)
	var failures error
	for _, b := range placement.Brokers(s.engine.Cluster()) {
		resp, err := s.queryBroker(ctx, as, b, "", &kmsg.ListGroupsRequest{Version: 4})
		if list, ok := resp.(*kmsg.ListGroupsResponse); ok {
			err = brokerError(b, kerr.ErrorForCode(list.ErrorCode))
			for _, g := range list.Groups {
				states[g.Group] = g.GroupState
			}
		}
		failures = errors.Join(failures, err)
	}
	return states, failures
}

// GroupMembership describes a group to a user, whichever broker coordinates it. An unknown
// group has no members.
func (s *Server) GroupMembership(ctx context.Context, as *access.Identity, group string) (none queentype.GroupMembership, _ error) {
	if err := s.cfg.Access.Checker(ctx, as).Require(access.Describe, access.Group(group)); err != nil {
		return none, err
	}
	at := s.engine.Coordinator(group)
	if !at.Known {
		return none, fmt.Errorf("%w: the group has no coordinator at the moment; try again", queentype.ErrNotCoordinator)
	}
	resp, err := s.queryBroker(ctx, as, at.Broker, group, &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{group}})
	if err != nil {
		return none, err
	}
	for _, g := range resp.(*kmsg.DescribeGroupsResponse).Groups {
		if g.State != groupStateDead || g.ErrorCode != errcode.None {
			return classicMembership(g), brokerError(at.Broker, kerr.ErrorForCode(g.ErrorCode))
		}
	}
	if group == "" { // not a valid id in the consumer protocol
		return none, nil
	}
	resp, err = s.queryBroker(ctx, as, at.Broker, group, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}})
	if err != nil {
		return none, err
	}
	for _, g := range resp.(*kmsg.ConsumerGroupDescribeResponse).Groups {
		if g.ErrorCode != errcode.GroupIDNotFound {
			return consumerMembership(g), brokerError(at.Broker, kerr.ErrorForCode(g.ErrorCode))
		}
	}
	return s.shareMembership(ctx, as, at.Broker, group)
}

func (s *Server) shareMembership(ctx context.Context, as *access.Identity, b queentype.Broker, group string) (out queentype.GroupMembership, _ error) {
	resp, err := s.queryBroker(ctx, as, b, group, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{group}})
	if err != nil {
		return out, err
	}
	for _, g := range resp.(*kmsg.ShareGroupDescribeResponse).Groups {
		if g.ErrorCode == errcode.GroupIDNotFound {
			continue
		}
		out, err = queentype.GroupMembership{State: g.GroupState, Protocol: coordinator.TypeShare, Assignor: g.Assignor}, kerr.ErrorForCode(g.ErrorCode)
		for _, m := range g.Members {
			member := groupMember(m.MemberID, nil, m.ClientID, m.ClientHost)
			for _, t := range m.Assignment.TopicPartitions {
				member.Assigned[t.Topic] = slices.Clone(t.Partitions)
			}
			out.Members = append(out.Members, member)
		}
	}
	return out, brokerError(b, err)
}

// queryBroker runs a read-only group request at this broker or a peer, as if the user had
// connected to it.
func (s *Server) queryBroker(ctx context.Context, as *access.Identity, b queentype.Broker, group string, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerQueryTimeout)
	defer cancel()
	c := &conn{srv: s, ctx: ctx, host: as.Host, log: s.log, peer: true}
	c.identity.Store(as)
	if b.ID == s.engine.Cluster().Self {
		api := s.apis[req.Key()]
		return api.handle(c, ctx, &request{api: api, version: req.GetVersion(), body: req, identity: as, checker: s.cfg.Access.Checker(ctx, as)})
	}
	forwarder := coordinator.Forwarder{Cluster: s.engine, Permit: c.permitForwarding, Dial: c.dialPeer, Log: s.log}
	defer forwarder.Close()
	resp, err := forwarder.Query(ctx, b, group, req)
	return resp, brokerError(b, err)
}

func brokerError(b queentype.Broker, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.GroupAuthorizationFailed), errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("%w: this needs the describe permission on the group and on its members' topics", access.ErrDenied)
	}
	return fmt.Errorf("%w, and the request to broker %d failed; try again: %w", queentype.ErrNotCoordinator, b.ID, err)
}

func classicMembership(g kmsg.DescribeGroupsResponseGroup) queentype.GroupMembership {
	out := queentype.GroupMembership{State: g.State, Assignor: g.Protocol}
	if g.ProtocolType != "" {
		out.Protocol = coordinator.TypeClassic
	}
	for _, m := range g.Members {
		member := groupMember(m.MemberID, m.InstanceID, m.ClientID, m.ClientHost)
		var assignment kmsg.ConsumerMemberAssignment // written by a client, so it may be anything
		if g.ProtocolType == classicgroup.ConsumerProtocolType && assignment.ReadFrom(m.MemberAssignment) == nil {
			for _, t := range assignment.Topics {
				member.Assigned[t.Topic] = slices.Sorted(slices.Values(t.Partitions))
			}
		}
		out.Members = append(out.Members, member)
	}
	return out
}

func consumerMembership(g kmsg.ConsumerGroupDescribeResponseGroup) queentype.GroupMembership {
	out := queentype.GroupMembership{State: g.State, Protocol: coordinator.TypeConsumer, Assignor: g.AssignorName}
	for _, m := range g.Members {
		member := groupMember(m.MemberID, m.InstanceID, m.ClientID, m.ClientHost)
		for _, t := range m.Assignment.TopicPartitions {
			member.Assigned[t.Topic] = t.Partitions
		}
		out.Members = append(out.Members, member)
	}
	return out
}

func groupMember(id string, instanceID *string, clientID, host string) queentype.GroupMember {
	m := queentype.GroupMember{ID: id, ClientID: clientID, Host: strings.TrimPrefix(host, "/"), Assigned: map[string][]int32{}}
	if instanceID != nil {
		m.InstanceID = *instanceID
	}
	return m
}
