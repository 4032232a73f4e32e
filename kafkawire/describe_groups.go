package kafkawire

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/store"
)

// groupOperations is the bit set of ACL operations on a group: READ, DELETE, DESCRIBE,
// DESCRIBE_CONFIGS and ALTER_CONFIGS.
const groupOperations int32 = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11

// groupStateDead is Kafka's name for the state of a group that does not exist.
const groupStateDead = "Dead"

var errNoGroup = errors.New("no such group")

var errConsumerGroup = errors.New("the group uses the consumer protocol")

// describeGroups handles DescribeGroups (15) v0–6.
//
// An empty group exists while it has committed offsets or is retained in memory. An unknown
// group or a KIP-848 group is reported as Dead, from v6 with GROUP_ID_NOT_FOUND (KIP-1043).
// Metadata and assignments are shown only for a stable group. A repeated group id is
// described once, which limits the response size.
func (c *conn) describeGroups(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeGroupsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	seen := make(map[string]bool, len(req.Groups))
	for _, name := range req.Groups {
		if seen[name] {
			continue
		}
		seen[name] = true
		g := kmsg.NewDescribeGroupsResponseGroup()
		g.Group = name
		g.AuthorizedOperations = r.operations(req.IncludeAuthorizedOperations, groupOperations, access.Group(name))
		var fence store.Fence
		fence, g.ErrorCode = c.checkCoordinatorAllowEmpty(r, access.Describe, name)
		if g.ErrorCode == errcode.None {
			switch c.srv.groups.ViewClassic(name, fence, func(group *classicgroup.Group) { describeClassic(group, &g) }) {
			case coordinator.NotFound:
				c.describeEmpty(ctx, r, &g)
				g.ErrorCode = c.srv.groups.UnlessMoved(fence, g.ErrorCode)
			case coordinator.WrongProtocol:
				describeDead(r, &g, errConsumerGroup)
			}
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp, nil
}

// describeEmpty describes a group without members.
func (c *conn) describeEmpty(ctx context.Context, r *request, g *kmsg.DescribeGroupsResponseGroup) {
	has, err := c.srv.engine.HasPositions(ctx, g.Group)
	switch {
	case err != nil:
		g.ErrorCode = coordinatorCode(c.logUnexpected(r, err))
	case has:
		g.State = classicgroup.Empty.String()
	default:
		describeDead(r, g, errNoGroup)
	}
}

func describeDead(r *request, g *kmsg.DescribeGroupsResponseGroup, why error) {
	g.State = groupStateDead
	if r.version >= 6 {
		g.ErrorCode, g.ErrorMessage = errcode.GroupIDNotFound, message(why)
		g.AuthorizedOperations = operationsOmitted
	}
}

// describeClassic fills in d from a group that the coordinator holds.
func describeClassic(g *classicgroup.Group, d *kmsg.DescribeGroupsResponseGroup) {
	d.State, d.ProtocolType = g.State().String(), g.ProtocolType()
	if g.State() == classicgroup.Stable {
		d.Protocol = g.Protocol()
	}
	for _, m := range g.Members() {
		rm := kmsg.NewDescribeGroupsResponseGroupMember()
		rm.MemberID, rm.InstanceID, rm.ClientID, rm.ClientHost = m.ID, optional(m.InstanceID), m.ClientID, "/"+m.ClientHost
		rm.ProtocolMetadata, rm.MemberAssignment = []byte{}, []byte{}
		if g.State() == classicgroup.Stable {
			rm.ProtocolMetadata, rm.MemberAssignment = m.Metadata(g.Protocol()), m.Assignment
		}
		d.Members = append(d.Members, rm)
	}
}
