package kafkawire

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/store"
)

// The values of MemberType, from v1 (KIP-1099).
const (
	memberClassic  int8 = 0
	memberConsumer int8 = 1
)

// consumerGroupDescribe handles ConsumerGroupDescribe (69) v0–1. As in Kafka, a classic
// group gets GROUP_ID_NOT_FOUND. An empty group is known for GroupConfig.EmptyKeep, whereas
// Kafka keeps it as long as its offsets. A repeated group id is described once.
func (c *conn) consumerGroupDescribe(_ context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ConsumerGroupDescribeRequest)
	resp := req.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	seen := make(map[string]bool, len(req.Groups))
	for _, name := range req.Groups {
		if seen[name] {
			continue
		}
		seen[name] = true
		g := kmsg.NewConsumerGroupDescribeResponseGroup()
		g.Group = name
		g.AuthorizedOperations = r.operations(req.IncludeAuthorizedOperations, groupOperations, access.Group(name))
		describe := func(group *consumergroup.Group) { describeConsumerGroup(group, &g) }
		var fence store.Fence
		fence, g.ErrorCode = c.checkCoordinator(r, access.Describe, name)
		if g.ErrorCode == errcode.None && !c.srv.groups.ViewConsumer(name, fence, describe) {
			g.ErrorCode, g.ErrorMessage = c.srv.groups.UnlessMoved(fence, errcode.GroupIDNotFound), message(fmt.Errorf("%w of the consumer protocol", errNoGroup))
		}
		if assignsHiddenTopic(r, g.Members) {
			g = kmsg.ConsumerGroupDescribeResponseGroup{Group: name, ErrorCode: errcode.TopicAuth}
			g.ErrorMessage = optional("the group consumes topics that the client may not describe")
		}
		if g.ErrorCode != errcode.None {
			g.AuthorizedOperations = operationsOmitted
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp, nil
}

func assignsHiddenTopic(r *request, members []kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	hidden := func(t kmsg.AssignmentTopicPartition) bool { return r.hides(t.Topic) }
	return slices.ContainsFunc(members, func(m kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
		return slices.ContainsFunc(m.Assignment.TopicPartitions, hidden) || slices.ContainsFunc(m.TargetAssignment.TopicPartitions, hidden)
	})
}

// describeConsumerGroup fills in d from a group that the coordinator holds.
func describeConsumerGroup(g *consumergroup.Group, d *kmsg.ConsumerGroupDescribeResponseGroup) {
	d.State, d.Epoch, d.AssignmentEpoch, d.AssignorName = g.State(), g.Epoch(), g.AssignmentEpoch(), g.Assignor()
	for _, m := range g.Members() {
		rm := kmsg.NewConsumerGroupDescribeResponseGroupMember()
		rm.MemberID, rm.InstanceID, rm.RackID, rm.MemberEpoch = m.ID, optional(m.InstanceID), m.Rack, m.Epoch
		rm.ClientID, rm.ClientHost = m.ClientID, "/"+m.ClientHost
		regex := m.Regex
		rm.SubscribedTopics, rm.SubscribedTopicRegex = slices.Clone(m.TopicNames), &regex
		rm.Assignment.TopicPartitions = assignedTopics(g.Image(), m.Assigned)
		rm.TargetAssignment.TopicPartitions = assignedTopics(g.Image(), m.Target)
		rm.MemberType = memberConsumer
		if m.Classic() {
			rm.MemberType = memberClassic
		}
		d.Members = append(d.Members, rm)
	}
}

// assignedTopics converts a partition set for the response. It omits deleted topics.
func assignedTopics(image *consumergroup.TopicImage, s consumergroup.PartitionSet) []kmsg.AssignmentTopicPartition {
	ts := []kmsg.AssignmentTopicPartition{}
	for _, ps := range consumergroup.ByTopic(s) {
		if name, ok := image.Names[ps[0].Topic]; ok {
			t := kmsg.NewAssignmentTopicPartition()
			t.TopicID, t.Topic, t.Partitions = ps[0].Topic, name, consumergroup.Numbers(ps)
			ts = append(ts, t)
		}
	}
	return ts
}
