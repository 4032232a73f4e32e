package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// shareGroupHeartbeat handles ShareGroupHeartbeat (76) v1. Unlike in Kafka, the first response
// already has an assignment, and a member of an unknown group gets UNKNOWN_MEMBER_ID, so that it
// rejoins after the coordinator has moved.
func (c *conn) shareGroupHeartbeat(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ShareGroupHeartbeatRequest)
	resp := req.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
	fail := func(err error) (kmsg.Response, error) {
		// The Java client treats a timeout as fatal.
		resp.ErrorCode, resp.ErrorMessage = offsetFetchCode(c.logUnexpected(r, err)), message(err)
		return resp, nil
	}
	if err := checkShareHeartbeat(req); err != nil {
		return fail(err)
	}
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Read, req.GroupID)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	member := sharegroup.Profile{ID: req.MemberID, Rack: req.RackID, User: r.user(), ClientID: r.clientID, ClientHost: c.clientHost()}
	var settings queentype.GroupSettings
	stays := req.MemberEpoch != sharegroup.EpochLeave
	if stays {
		ctx, cancel := withRequestTimeout(ctx, 0)
		defer cancel()
		var err error
		settings, err = c.srv.groupSettings(ctx, req.GroupID)
		if err != nil {
			return fail(err)
		}
		member.Subscription, err = c.shareSubscription(ctx, r, req, fence)
		if err != nil {
			return fail(err)
		}
		member.SessionTimeout = settings.ShareSession
	}
	result := c.srv.groups.ShareHeartbeat(req.GroupID, fence, member, req.MemberEpoch)
	resp.ErrorCode, resp.ErrorMessage = result.Code, optional(result.Message)
	if result.Code != errcode.None {
		return resp, nil
	}
	resp.MemberID, resp.MemberEpoch = &req.MemberID, result.Epoch
	if !stays {
		return resp, nil
	}
	resp.HeartbeatIntervalMillis = int32(settings.ShareHeartbeat.Milliseconds())
	if result.Epoch != req.MemberEpoch || req.SubscribedTopicNames != nil {
		resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for _, t := range member.Subscription.Topics {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t.ID, Partitions: result.Assignment[t.ID]})
		}
	}
	return resp, nil
}

// checkShareHeartbeat runs the checks that need no group state.
func checkShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) error {
	switch {
	case req.RackID != nil && (*req.RackID == "" || len(*req.RackID) > memberTextMax):
		return fmt.Errorf("%w: the rack id is empty or has more than %d bytes", queentype.ErrInvalidRequest, memberTextMax)
	case req.MemberEpoch < sharegroup.EpochLeave:
		return fmt.Errorf("%w: the member epoch is below -1", queentype.ErrInvalidRequest)
	case req.MemberEpoch == sharegroup.EpochJoin && len(req.SubscribedTopicNames) == 0:
		return fmt.Errorf("%w: a joining member must subscribe to a topic", queentype.ErrInvalidRequest)
	}
	return checkShareMember(req.GroupID, req.MemberID)
}

// shareSubscription authorizes and resolves the topics of a heartbeat. It stores the group's
// first position in a topic before that topic can be assigned, so a member that has its
// assignment misses no later record.
func (c *conn) shareSubscription(ctx context.Context, r *request, req *kmsg.ShareGroupHeartbeatRequest, fence store.Fence) (next sharegroup.Subscription, _ error) {
	var current sharegroup.Subscription
	isMember := false
	if c.srv.groups.ViewShare(req.GroupID, fence, func(g *sharegroup.Group) {
		if m := g.Member(req.MemberID); m != nil {
			current, isMember = m.Subscription, true
		}
	}) == coordinator.WrongProtocol {
		// If both kinds took the name at once, the stored share group wins.
		if stored, err := c.srv.engine.IsShareGroup(ctx, req.GroupID); !stored {
			return next, cmp.Or(err, errWrongGroupType(req.GroupID, "consumer"))
		}
	}
	if !isMember && req.MemberEpoch != sharegroup.EpochJoin {
		return next, nil // the coordinator refuses the heartbeat
	}
	for _, name := range req.SubscribedTopicNames {
		if err := r.require(access.Describe, access.Topic(name)); err != nil {
			return next, err
		}
	}
	next.Names = current.Names
	if req.SubscribedTopicNames != nil {
		slices.Sort(req.SubscribedTopicNames)
		next.Names = slices.Clone(slices.Compact(req.SubscribedTopicNames))
	}
	load := c.srv.topicCache.Current
	if !slices.Equal(next.Names, current.Names) {
		load = c.srv.topicCache.Fresh
	}
	image, err := load(ctx)
	if err != nil {
		return next, err
	}
	var refs []queentype.QueueRef
	for _, name := range next.Names {
		if t, ok := image.ByName[name]; ok {
			next.Topics = append(next.Topics, sharegroup.Topic{ID: t.ID, Name: name, Partitions: t.Partitions})
			refs = append(refs, queentype.QueueRef{TopicID: t.ID})
		}
	}
	if isMember && slices.Equal(next.Topics, current.Topics) {
		return next, nil
	}
	return next, c.srv.engine.InitShareGroup(ctx, req.GroupID, refs)
}
