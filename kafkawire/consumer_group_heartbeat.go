package kafkawire

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// memberTextMax limits the member, instance and rack id of a heartbeat. A longer id gets
// INVALID_REQUEST. Apache Kafka has no such limit.
const memberTextMax = 1024

// consumerGroupHeartbeat handles ConsumerGroupHeartbeat (68) v0–1 (KIP-848). From v1 the
// client generates its member id.
//
// A member of an unknown group gets UNKNOWN_MEMBER_ID, so that it rejoins after a
// database restore. Kafka returns GROUP_ID_NOT_FOUND, which is fatal in the Java
// client.
func (c *conn) consumerGroupHeartbeat(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ConsumerGroupHeartbeatRequest)
	resp := req.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	result := checkHeartbeat(req)
	var fence store.Fence
	if result.Code == errcode.None {
		fence, result.Code = c.checkCoordinator(r, access.Read, req.Group)
	}
	// A member sends each change only once, so a heartbeat with a change must fail.
	unchanged := req.MemberEpoch > 0 && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil && req.ServerAssignor == nil && req.Topics == nil
	if unchanged && c.srv.inOutage(result.Code, req.Group) {
		resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &req.MemberID, req.MemberEpoch, int32(time.Second.Milliseconds())
		c.member.heard(req.Group, req.MemberID)
		return resp, nil
	}
	if result.Code == errcode.None && req.MemberEpoch == 0 {
		err := c.srv.checkNotShareGroup(ctx, req.Group, fence)
		result.Code, result.Message = offsetFetchCode(c.logUnexpected(r, err)), text(message(err))
	}
	var image *consumergroup.TopicImage
	var settings queentype.GroupSettings
	heartbeat := newHeartbeatRequest(req, r.clientID, c.clientHost())
	joins := req.MemberEpoch >= 0
	if result.Code == errcode.None && joins {
		result = c.authorizeSubscription(r, heartbeat)
	}
	if result.Code == errcode.None && joins {
		defer c.srv.groups.KeepSession(c.ctx, req.Group, fence, heartbeat.MemberID)() // the next heartbeat waits for this one
		var err error
		image, err = c.srv.imageFor(ctx, req.Group, fence, heartbeat)
		if err == nil {
			settings, err = c.srv.groupSettings(ctx, req.Group)
		}
		if settings.ConsumerSession != c.srv.cfg.Groups.ConsumerSession { // the server's default is not stored with the member
			heartbeat.SessionTimeout = settings.ConsumerSession
		}
		if err != nil {
			if ctx.Err() != nil {
				return nil, err
			}
			result = consumergroup.Response{Code: coordinatorCode(c.logUnexpected(r, err)), Message: text(message(err))}
		}
	}
	if result.Code == errcode.None {
		if joins {
			result = c.submitHeartbeat(ctx, r, req.Group, fence, heartbeat, image)
		} else {
			result = c.srv.groups.ConsumerLeave(req.Group, fence, heartbeat.MemberID, heartbeat.InstanceID, req.MemberEpoch)
		}
		if code := c.srv.groups.AwaitStored(ctx, req.Group, fence); code != errcode.None {
			result = consumergroup.Response{Code: code}
		}
	}
	resp.ErrorCode, resp.ErrorMessage = result.Code, optional(result.Message)
	if result.Code != errcode.None {
		return resp, nil
	}
	resp.MemberID, resp.MemberEpoch = &result.MemberID, result.Epoch
	if !joins {
		return resp, nil
	}
	c.member.heard(req.Group, result.MemberID)
	resp.HeartbeatIntervalMillis = int32(settings.ConsumerHeartbeat / time.Millisecond)
	if result.SendAssignment {
		resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for _, ps := range consumergroup.ByTopic(result.Assignment) {
			t := kmsg.NewConsumerGroupHeartbeatResponseAssignmentTopic()
			t.TopicID, t.Partitions = ps[0].Topic, consumergroup.Numbers(ps)
			resp.Assignment.Topics = append(resp.Assignment.Topics, t)
		}
	}
	return resp, nil
}

// submitHeartbeat passes a heartbeat to its group, and again after the group's initial delay.
func (c *conn) submitHeartbeat(ctx context.Context, r *request, group string, fence store.Fence, heartbeat *consumergroup.HeartbeatRequest,
	image *consumergroup.TopicImage,
) consumergroup.Response {
	heartbeat.User = r.user()
	for {
		result := c.srv.groups.ConsumerHeartbeat(group, fence, heartbeat, image)
		if result.Wait == 0 {
			return result
		}
		heartbeat.Repeated = true
		c.releaseFrame(r)
		delay.Sleep(ctx, result.Wait)
		if ctx.Err() != nil {
			return consumergroup.Failure(errcode.NotCoordinator, "the broker is shutting down")
		}
		if at := c.srv.engine.Coordinator(group); !at.Mine || at.Fence != fence {
			return consumergroup.Failure(errcode.NotCoordinator, "the group has moved to another coordinator")
		}
		if current, err := c.srv.topicCache.Current(ctx); err == nil {
			image = current // later members may have brought a newer image
		}
	}
}

// authorizeSubscription requires Describe on the topics that a heartbeat names, and limits
// its regex to such topics.
func (c *conn) authorizeSubscription(r *request, heartbeat *consumergroup.HeartbeatRequest) consumergroup.Response {
	for _, name := range heartbeat.TopicNames {
		if err := r.require(access.Describe, access.Topic(name)); err != nil {
			return consumergroup.Response{Code: coordinatorCode(err), Message: *message(err)}
		}
	}
	if !c.srv.unrestricted(r.identity) {
		image := c.srv.cfg.Access.Image() // r.checker could wait for PostgreSQL under the group's lock
		heartbeat.Hides = func(topic string) bool { return !image.Allowed(r.identity, access.Describe, access.Topic(topic)) }
	}
	return consumergroup.Response{}
}

// checkHeartbeat runs the checks that need no group state.
func checkHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) consumergroup.Response {
	bad := func(why string) consumergroup.Response {
		return consumergroup.Response{Code: errcode.InvalidRequest, Message: why}
	}
	valid := func(s *string) bool { return s == nil || *s != "" && len(*s) <= memberTextMax }
	switch {
	case req.MemberID == "" && (req.Version >= 1 || req.MemberEpoch > 0 || req.MemberEpoch == consumergroup.EpochLeave):
		return bad("the member id is empty")
	case len(req.MemberID) > memberTextMax:
		return bad("the member id has more than 1024 bytes")
	case req.Group == "":
		return bad("the group id is empty")
	case !valid(req.InstanceID):
		return bad("the instance id is empty or has more than 1024 bytes")
	case !valid(req.RackID):
		return bad("the rack id is empty or has more than 1024 bytes")
	case req.MemberEpoch < consumergroup.EpochStaticLeave:
		return bad("the member epoch is below -2")
	case req.MemberEpoch == consumergroup.EpochStaticLeave && req.InstanceID == nil:
		return bad("member epoch -2 requires an instance id")
	case req.MemberEpoch == 0 && req.RebalanceTimeoutMillis < 0:
		return bad("a joining member must send a rebalance timeout")
	case req.MemberEpoch == 0 && (req.Topics == nil || len(req.Topics) > 0):
		return bad("a joining member must send an empty list of owned partitions")
	case req.MemberEpoch == 0 && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return bad("a joining member must send topic names or a regular expression")
	case req.ServerAssignor != nil && !slices.Contains(consumergroup.AssignorNames(), *req.ServerAssignor):
		return consumergroup.Failure(errcode.UnsupportedAssignor, "there is no server-side assignor %.100q, only %s",
			*req.ServerAssignor, strings.Join(consumergroup.AssignorNames(), " and "))
	case len(text(req.SubscribedTopicRegex)) > consumergroup.RegexLengthMax:
		return consumergroup.Failure(errcode.InvalidRegularExpression, "the regular expression has more than %d bytes", consumergroup.RegexLengthMax)
	}
	if req.SubscribedTopicRegex != nil {
		if _, err := consumergroup.CheckRegex(*req.SubscribedTopicRegex); err != nil {
			return consumergroup.Failure(errcode.InvalidRegularExpression, "%v", err)
		}
	}
	return consumergroup.Response{}
}

// newHeartbeatRequest converts req. The result shares no memory with the frame.
func newHeartbeatRequest(req *kmsg.ConsumerGroupHeartbeatRequest, clientID, host string) *consumergroup.HeartbeatRequest {
	clone := func(s *string) *string {
		if s == nil {
			return nil
		}
		c := strings.Clone(*s)
		return &c
	}
	b := &consumergroup.HeartbeatRequest{
		MemberID: strings.Clone(req.MemberID), InstanceID: strings.Clone(text(req.InstanceID)), Epoch: req.MemberEpoch,
		Rack: clone(req.RackID), RebalanceTimeout: time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		Regex: clone(req.SubscribedTopicRegex), Assignor: clone(req.ServerAssignor), HasOwned: req.Topics != nil,
		ClientID: strings.Clone(clientID), ClientHost: host,
	}
	if b.MemberID == "" { // v0
		b.MemberID = uuid.NewString()
	}
	if req.SubscribedTopicNames != nil {
		b.TopicNames = make([]string, 0, len(req.SubscribedTopicNames))
		for _, name := range req.SubscribedTopicNames {
			b.TopicNames = append(b.TopicNames, strings.Clone(name))
		}
		slices.Sort(b.TopicNames)
		b.TopicNames = slices.Compact(b.TopicNames)
	}
	var owned []consumergroup.TopicPartition
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			owned = append(owned, consumergroup.TopicPartition{Topic: t.TopicID, Number: p})
		}
	}
	b.Owned = consumergroup.NewPartitionSet(owned)
	return b
}

// imageFor returns the topic image for a heartbeat. A new subscription sees every topic
// created before it.
func (s *Server) imageFor(ctx context.Context, group string, fence store.Fence, b *consumergroup.HeartbeatRequest) (*consumergroup.TopicImage, error) {
	if s.groups.NeedsFreshImage(group, fence, b) {
		return s.topicCache.Fresh(ctx)
	}
	return s.topicCache.Current(ctx)
}
