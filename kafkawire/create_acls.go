package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
	"queenmq/queen/admin"
)

// createACLs handles CreateAcls (30) v0–3. Each invalid ACL gets its own error, and the
// others are stored together. As in Kafka, that includes ACLs that no client can match, which
// admin.Caller.CreateACLs refuses. The audit log warns of them.
func (c *conn) createACLs(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.CreateACLsRequest)
	resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
	err := c.requireOnCluster(ctx, r, admin.AlterAccess)
	rejected := make([]error, len(req.Creations))
	var valid []access.ACL
	for i, w := range req.Creations {
		a := access.ACL{
			Kind: access.Kind(w.ResourceType), Pattern: access.Pattern(w.ResourcePatternType), Name: w.ResourceName,
			Principal: w.Principal, Host: w.Host, Operation: access.Operation(w.Operation), Permission: access.Permission(w.PermissionType),
		}
		rejected[i] = cmp.Or(err, a.Validate())
		if rejected[i] == nil {
			valid = append(valid, a)
		}
	}
	if len(valid) > 0 {
		err = c.logUnexpected(r, c.srv.cfg.Access.CreateACLs(ctx, r.identity, valid))
	}
	for _, own := range rejected {
		err := cmp.Or(own, err)
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: adminCode(err), ErrorMessage: message(err)})
	}
	return resp, nil
}
