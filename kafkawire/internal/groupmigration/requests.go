package groupmigration

import (
	"cmp"
	"fmt"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
)

// Join handles JoinGroup for a consumer group. The response names no leader.
func Join(now time.Time, g *consumergroup.Group, r classicgroup.JoinRequest, image *consumergroup.TopicImage) classicgroup.Response {
	heartbeat, err := asHeartbeat(r, image)
	if err != nil {
		return classicgroup.Response{Code: errcode.InconsistentProtocol, MemberID: r.MemberID}
	}
	// The group does not remember the ids that it issues. A new member that reports partitions
	// joins in one step, because it would be taken for a removed member in the second.
	if r.MemberID == "" && r.InstanceID == "" && r.RequireKnownID && len(heartbeat.Owned) == 0 {
		return classicgroup.Response{Code: errcode.MemberIDRequired, MemberID: r.NewMemberID}
	}
	joined := g.ClassicJoin(now, heartbeat, r.MemberID == "", image)
	if joined.Code != errcode.None {
		return classicgroup.Response{Code: joined.Code, MemberID: r.MemberID}
	}
	return classicgroup.Response{MemberID: joined.MemberID, Generation: joined.Epoch, ProtocolType: r.ProtocolType, Protocol: r.Protocols[0].Name}
}

// Sync handles SyncGroup for a consumer group. It ignores the assignments in the request.
func Sync(now time.Time, g *consumergroup.Group, r classicgroup.SyncRequest) classicgroup.Response {
	if r.ProtocolType != nil && *r.ProtocolType != classicgroup.ConsumerProtocolType {
		return classicgroup.Response{Code: errcode.InconsistentProtocol, Assignment: []byte{}}
	}
	m, code := g.ClassicSync(now, r.MemberID, r.InstanceID, r.Generation, r.Protocol)
	if code != errcode.None {
		return classicgroup.Response{Code: code, Assignment: []byte{}}
	}
	return classicgroup.Response{
		MemberID: m.ID, Generation: m.Epoch, ProtocolType: classicgroup.ConsumerProtocolType, Protocol: m.ClassicProtocols[0].Name,
		Assignment: EncodeAssignment(m.Assigned, g.Image()),
	}
}

// asHeartbeat expresses a JoinGroup as a full heartbeat. The subscription is that of the
// preferred protocol. Owned partitions count under any protocol, because some clients report
// them only under the cooperative one.
func asHeartbeat(r classicgroup.JoinRequest, image *consumergroup.TopicImage) (*consumergroup.HeartbeatRequest, error) {
	if r.ProtocolType != classicgroup.ConsumerProtocolType || len(r.Protocols) == 0 {
		return nil, fmt.Errorf("its protocol type is %.100q", r.ProtocolType)
	}
	heartbeat := &consumergroup.HeartbeatRequest{
		MemberID: cmp.Or(r.MemberID, r.NewMemberID), InstanceID: r.InstanceID, ClientID: r.ClientID, ClientHost: r.ClientHost,
		SessionTimeout: r.SessionTimeout, RebalanceTimeout: r.RebalanceTimeout,
		Regex: new(""), Assignor: new(""), HasOwned: true,
	}
	var owned []consumergroup.TopicPartition
	for i, p := range r.Protocols {
		s, err := decodeSubscription(p.Metadata, image)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			heartbeat.TopicNames, heartbeat.Rack = s.topics, s.rack
		}
		owned = append(owned, s.owned...)
		heartbeat.ClassicProtocols = append(heartbeat.ClassicProtocols, consumergroup.ClassicProtocol(p))
	}
	heartbeat.Owned = consumergroup.NewPartitionSet(owned)
	return heartbeat, nil
}
