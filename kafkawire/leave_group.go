package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/store"
)

// leaveGroup handles LeaveGroup (13) v0–5. From v3 it removes several members, each with its
// own error code, and accepts an instance id without a member id.
func (c *conn) leaveGroup(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.LeaveGroupRequest)
	resp := req.ResponseKind().(*kmsg.LeaveGroupResponse)
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Read, req.Group)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	if req.Version < 3 {
		code := c.srv.groups.Leave(req.Group, fence, []classicgroup.MemberRef{{MemberID: req.MemberID}})[0]
		resp.ErrorCode = cmp.Or(c.srv.groups.AwaitStored(ctx, req.Group, fence), code)
		return resp, nil
	}
	leaving := make([]classicgroup.MemberRef, len(req.Members))
	for i, m := range req.Members {
		leaving[i] = classicgroup.MemberRef{MemberID: m.MemberID, InstanceID: text(m.InstanceID)}
	}
	codes := c.srv.groups.Leave(req.Group, fence, leaving)
	resp.ErrorCode = c.srv.groups.AwaitStored(ctx, req.Group, fence)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	for i, code := range codes {
		rm := kmsg.NewLeaveGroupResponseMember()
		rm.MemberID, rm.InstanceID, rm.ErrorCode = req.Members[i].MemberID, req.Members[i].InstanceID, code
		resp.Members = append(resp.Members, rm)
	}
	return resp, nil
}
