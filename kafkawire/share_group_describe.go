package kafkawire

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// shareGroupDescribe handles ShareGroupDescribe (77) v1. Unlike in Kafka, an empty group has
// epoch 0, and a repeated group id is described once.
func (c *conn) shareGroupDescribe(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ShareGroupDescribeRequest)
	resp := req.ResponseKind().(*kmsg.ShareGroupDescribeResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	seen := make(map[string]bool, len(req.GroupIDs))
	for _, name := range req.GroupIDs {
		if seen[name] {
			continue
		}
		seen[name] = true
		g := kmsg.NewShareGroupDescribeResponseGroup()
		if fence, code := c.checkCoordinator(r, access.Describe, name); code != errcode.None {
			g.ErrorCode = code
		} else if described, err := c.describeShareGroup(ctx, r, name, fence); err != nil {
			g.ErrorCode, g.ErrorMessage = coordinatorCode(c.logUnexpected(r, err)), message(err)
		} else {
			g = described
			g.AuthorizedOperations = r.operations(req.IncludeAuthorizedOperations, groupOperations, access.Group(name))
		}
		g.GroupID = name
		resp.Groups = append(resp.Groups, g)
	}
	return resp, nil
}

func (c *conn) describeShareGroup(ctx context.Context, r *request, name string, fence store.Fence) (d kmsg.ShareGroupDescribeResponseGroup, _ error) {
	d.GroupState, d.Assignor = sharegroup.StateEmpty, sharegroup.Assignor
	if c.srv.groups.ViewShare(name, fence, func(g *sharegroup.Group) { describeShareMembers(g, &d) }) != coordinator.Found {
		stored, err := c.srv.engine.IsShareGroup(ctx, name)
		if err == nil && !stored {
			err = fmt.Errorf("%w: %q is not a share group", queentype.ErrUnknownGroup, name)
		}
		return d, err
	}
	for _, m := range d.Members {
		for _, t := range m.Assignment.TopicPartitions {
			if r.hides(t.Topic) {
				return d, fmt.Errorf("%w: the group consumes topics that the client may not describe", errTopicDenied)
			}
		}
	}
	return d, nil
}

func describeShareMembers(g *sharegroup.Group, d *kmsg.ShareGroupDescribeResponseGroup) {
	d.GroupState = sharegroup.StateStable
	d.GroupEpoch, d.AssignmentEpoch = g.Epochs()
	for _, m := range g.Members() {
		rm := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: m.ID, RackID: m.Rack, MemberEpoch: m.Epoch, ClientID: m.ClientID, ClientHost: "/" + m.ClientHost,
			SubscribedTopicNames: m.Subscription.Names,
		}
		for _, t := range m.Subscription.Topics {
			rm.Assignment.TopicPartitions = append(rm.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: t.ID, Topic: t.Name, Partitions: m.Assignment[t.ID]})
		}
		d.Members = append(d.Members, rm)
	}
}
