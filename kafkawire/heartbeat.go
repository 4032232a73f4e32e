package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/store"
)

// heartbeat handles Heartbeat (12) v0–4.
func (c *conn) heartbeat(_ context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.HeartbeatRequest)
	resp := req.ResponseKind().(*kmsg.HeartbeatResponse)
	var fence store.Fence
	fence, resp.ErrorCode = c.checkCoordinator(r, access.Read, req.Group)
	if resp.ErrorCode == errcode.None {
		resp.ErrorCode = c.srv.groups.Heartbeat(req.Group, fence, req.MemberID, text(req.InstanceID), req.Generation)
	} else if c.srv.inOutage(resp.ErrorCode, req.Group) {
		resp.ErrorCode = errcode.None
	}
	if resp.ErrorCode == errcode.None || resp.ErrorCode == errcode.RebalanceInProgress {
		c.member.heard(req.Group, req.MemberID)
	}
	return resp, nil
}
