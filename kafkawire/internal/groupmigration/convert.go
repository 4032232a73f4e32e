package groupmigration

import (
	"cmp"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
)

// Upgrade converts a classic group and applies the heartbeat of a joining member. It returns
// the new group, the heartbeat's response, and a response for every request that was waiting
// in the classic group. If the heartbeat fails, the group is nil and classic stays in use.
func Upgrade(now time.Time, classic *classicgroup.Group, l consumergroup.Limits, r *consumergroup.HeartbeatRequest,
	image *consumergroup.TopicImage,
) (*consumergroup.Group, consumergroup.Response, []classicgroup.Response) {
	generation, members := classic.HandOver(now)
	adopted := make([]consumergroup.Handover, len(members))
	for i, m := range members {
		join, joinErr := asHeartbeat(m.Join, image)
		assigned, assignmentErr := decodeAssignment(m.Assignment, image)
		if err := cmp.Or(joinErr, assignmentErr); err != nil {
			return nil, consumergroup.Failure(errcode.GroupIDNotFound,
				"the classic group cannot be converted while it has members, because %v; stop them first, or use group.protocol=classic", err), nil
		}
		adopted[i] = consumergroup.Handover{Join: join, Assigned: assigned, Deadline: m.Deadline}
	}
	g := consumergroup.Adopt(l, generation, adopted, image)
	response := g.Heartbeat(now, r, image)
	if response.Code != errcode.None {
		return nil, response, nil
	}
	var waiting []classicgroup.Response
	for _, m := range members {
		if m.JoinTicket != 0 {
			joined := Join(now, g, m.Join, image)
			joined.Ticket = m.JoinTicket
			waiting = append(waiting, joined)
		}
		if m.SyncTicket != 0 {
			waiting = append(waiting, classicgroup.Response{Ticket: m.SyncTicket, Code: errcode.RebalanceInProgress, Assignment: []byte{}})
		}
	}
	return g, response, waiting
}

// Downgrade returns the classic group that replaces g, or nil if it is not time for that.
// It is time once only classic members remain and they have reached the same generation.
func Downgrade(now time.Time, g *consumergroup.Group, l classicgroup.Limits) *classicgroup.Group {
	generation, members := g.HandOver()
	if len(members) == 0 {
		return nil
	}
	adopted := make([]classicgroup.Handover, len(members))
	for i, m := range members {
		join := classicgroup.JoinRequest{
			MemberID: m.Join.MemberID, InstanceID: m.Join.InstanceID, ClientID: m.Join.ClientID, ClientHost: m.Join.ClientHost,
			SessionTimeout: m.Join.SessionTimeout, RebalanceTimeout: m.Join.RebalanceTimeout,
		}
		for _, p := range m.Join.ClassicProtocols {
			join.Protocols = append(join.Protocols, classicgroup.Protocol(p))
		}
		adopted[i] = classicgroup.Handover{Join: join, Assignment: EncodeAssignment(m.Assigned, g.Image()), Deadline: m.Deadline}
	}
	return classicgroup.Adopt(now, l, generation, adopted)
}
