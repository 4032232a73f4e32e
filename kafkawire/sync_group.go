package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/store"
)

// syncGroup handles SyncGroup (14) v0–5. The assignment is never null. From v5 the protocol
// must match the group's.
func (c *conn) syncGroup(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.SyncGroupRequest)
	resp := req.ResponseKind().(*kmsg.SyncGroupResponse)
	resp.MemberAssignment = []byte{}
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Read, req.Group)
	if resp.ErrorCode != errcode.None {
		return resp, nil
	}
	sync := classicgroup.SyncRequest{
		MemberID: req.MemberID, InstanceID: text(req.InstanceID), Generation: req.Generation,
		ProtocolType: req.ProtocolType, Protocol: req.Protocol,
		Assignments: make(map[string][]byte, len(req.GroupAssignment)),
	}
	for _, a := range req.GroupAssignment {
		sync.Assignments[a.MemberID] = a.MemberAssignment
	}
	group := req.Group
	c.releaseFrame(r)
	ctx, stop := c.watchPermission(ctx, r, access.Read, access.Group(group))
	defer stop()
	result, err := c.srv.groups.Sync(ctx, group, fence, sync)
	if err != nil {
		resp.ErrorCode, err = interruptedCode(err)
		return resp, err
	}
	resp.ErrorCode, resp.MemberAssignment = result.Code, result.Assignment
	if result.Code == errcode.None {
		resp.ProtocolType, resp.Protocol = &result.ProtocolType, &result.Protocol
		c.member.heard(group, sync.MemberID)
	}
	return resp, nil
}
