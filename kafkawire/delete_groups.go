package kafkawire

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// deleteGroups handles DeleteGroups (42) v0–2. It deletes groups with their committed
// offsets. A group with members, locked records or HTTP leases gets NON_EMPTY_GROUP.
func (c *conn) deleteGroups(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DeleteGroupsRequest)
	resp := req.ResponseKind().(*kmsg.DeleteGroupsResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	seen := make(map[string]bool)
	for _, name := range req.Groups {
		if seen[name] {
			continue
		}
		seen[name] = true
		rg := kmsg.NewDeleteGroupsResponseGroup()
		rg.Group = name
		var fence store.Fence
		fence, rg.ErrorCode = c.checkCoordinatorAllowEmpty(r, access.Delete, name)
		if rg.ErrorCode == errcode.None {
			err := c.deleteGroup(ctx, name, fence)
			rg.ErrorCode, rg.ErrorMessage = coordinatorCode(c.logUnexpected(r, err)), message(err)
			if code := c.srv.groups.AwaitStored(ctx, name, fence); code != errcode.None {
				rg.ErrorCode, rg.ErrorMessage = code, nil
			}
		}
		resp.Groups = append(resp.Groups, rg)
	}
	return resp, nil
}

func (c *conn) deleteGroup(ctx context.Context, name string, fence store.Fence) error {
	if _, _, empty := c.srv.groups.Subscriptions(name, fence); !empty || c.srv.groups.ViewShare(name, fence, nil) == coordinator.Found {
		return fmt.Errorf("%w: %q has members", queentype.ErrGroupNotEmpty, name)
	}
	err := c.srv.engine.DeleteGroup(ctx, name, fence)
	if err != nil && !errors.Is(err, queentype.ErrUnknownGroup) {
		return err
	}
	deleted := c.srv.groups.DeleteEmpty(name, fence)
	if deleted {
		return nil
	}
	return err
}
