package kafkawire

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// joinGroup handles JoinGroup (11) v0–9. From v4 a new dynamic member first receives its id
// (KIP-394). v5 adds static members (KIP-345), v8 a reason, which is logged, and v9
// SkipAssignment (KIP-814). As in Kafka, a client that disconnects stays a member until it
// times out.
func (c *conn) joinGroup(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.JoinGroupRequest)
	resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
	resp.Generation, resp.MemberID = -1, req.MemberID
	session := time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Read, req.Group)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	resp.ErrorCode = c.checkSessionTimeout(ctx, req.Group, session)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	if len(text(req.InstanceID)) > coordinator.IDLengthMax {
		resp.ErrorCode = errcode.InvalidRequest
		return resp, nil
	}
	if err := c.srv.checkNotShareGroup(ctx, req.Group, fence); err != nil {
		resp.ErrorCode = offsetFetchCode(c.logUnexpected(r, err))
		if errors.Is(err, queentype.ErrGroupType) {
			resp.ErrorCode = errcode.InconsistentProtocol // as in Kafka
		}
		return resp, nil
	}
	if req.Reason != nil && *req.Reason != "" {
		c.log.Debug("member is joining", "group", req.Group, "member", req.MemberID, "reason", *req.Reason)
	}
	join := newJoinRequest(req, r.clientID)
	refused := c.staleClaims.refuse(req.Group, join)
	if refused {
		resp.ErrorCode = errcode.RebalanceInProgress
		return resp, nil
	}
	join.User, join.ClientHost, join.SessionTimeout = r.user(), c.clientHost(), session
	group := req.Group
	c.releaseFrame(r)
	ctx, stop := c.watchPermission(ctx, r, access.Read, access.Group(group))
	defer stop()
	result, err := c.srv.groups.Join(ctx, group, fence, join)
	if err != nil {
		resp.ErrorCode, err = interruptedCode(err)
		return resp, err
	}
	resp.ErrorCode, resp.MemberID = result.Code, result.MemberID
	if result.Code == errcode.UnknownMemberID {
		c.staleClaims.removedFrom = new(strings.Clone(group))
	}
	if result.Code != errcode.None {
		return resp, nil
	}
	resp.Generation, resp.LeaderID, resp.SkipAssignment = result.Generation, result.Leader, result.SkipAssignment
	resp.ProtocolType, resp.Protocol = &result.ProtocolType, &result.Protocol
	for _, m := range result.Members {
		rm := kmsg.NewJoinGroupResponseMember()
		rm.MemberID, rm.InstanceID, rm.ProtocolMetadata = m.ID, optional(m.InstanceID), m.Metadata(result.Protocol)
		resp.Members = append(resp.Members, rm)
	}
	return resp, nil
}

// staleClaims makes a removed member drop its partitions. After UNKNOWN_MEMBER_ID from
// JoinGroup, a cooperative franz-go consumer rejoins with its old partitions and positions,
// although other members may have consumed them since. Its transactions would then commit
// duplicates. Any other error makes it drop them.
type staleClaims struct {
	removedFrom *string // the group, if the connection's last join got UNKNOWN_MEMBER_ID
	refused     bool    // the connection's last join was refused
}

// refuse reports whether to fail a join without a member id that claims partitions from an
// earlier membership. The evidence is the previous response on this connection, or a generation
// in the subscription, which also reaches a new coordinator. Only the first attempt fails, so a
// client that keeps its claims can still join.
func (s *staleClaims) refuse(group string, join classicgroup.JoinRequest) bool {
	owns, generation := join.Claims()
	removed := generation > 0 || s.removedFrom != nil && *s.removedFrom == group
	*s = staleClaims{refused: !s.refused && join.MemberID == "" && owns && removed}
	return s.refused
}

// newJoinRequest converts req. The result shares no memory with the frame.
func newJoinRequest(req *kmsg.JoinGroupRequest, clientID string) classicgroup.JoinRequest {
	j := classicgroup.JoinRequest{
		MemberID: strings.Clone(req.MemberID), NewMemberID: coordinator.NewMemberID(clientID),
		InstanceID: strings.Clone(text(req.InstanceID)),
		ClientID:   strings.Clone(clientID), ProtocolType: strings.Clone(req.ProtocolType),
		RebalanceTimeout: time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		RequireKnownID:   req.Version >= 4, SupportsSkipAssignment: req.Version >= 9,
	}
	if j.RebalanceTimeout <= 0 { // v0 has none
		j.RebalanceTimeout = time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	}
	for _, p := range req.Protocols {
		j.Protocols = append(j.Protocols, classicgroup.Protocol{
			Name: strings.Clone(p.Name), Metadata: append([]byte{}, p.Metadata...),
		})
	}
	return j
}
