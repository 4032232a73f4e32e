package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
	"queenmq/queen/admin"
)

// deleteACLs handles DeleteAcls (31) v0–3. An ACL is reported under every filter it matches.
func (c *conn) deleteACLs(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DeleteACLsRequest)
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	err := c.requireOnCluster(ctx, r, admin.AlterAccess)
	rejected := make([]error, len(req.Filters))
	var valid []access.Filter
	for i, w := range req.Filters {
		f := aclFilter(w)
		rejected[i] = cmp.Or(err, f.Validate())
		if rejected[i] == nil {
			valid = append(valid, f)
		}
	}
	var deleted [][]access.ACL
	if len(valid) > 0 {
		deleted, err = c.srv.cfg.Access.DeleteACLs(ctx, r.identity, valid)
		_ = c.logUnexpected(r, err)
	}
	for _, own := range rejected {
		err := cmp.Or(own, err)
		result := kmsg.DeleteACLsResponseResult{ErrorCode: adminCode(err), ErrorMessage: message(err)}
		if err == nil {
			for _, a := range deleted[0] {
				result.MatchingACLs = append(result.MatchingACLs, wireACL(a))
			}
			deleted = deleted[1:]
		}
		resp.Results = append(resp.Results, result)
	}
	return resp, nil
}

func aclFilter(f kmsg.DeleteACLsRequestFilter) access.Filter {
	return access.Filter{
		Kind: access.Kind(f.ResourceType), Pattern: access.Pattern(f.ResourcePatternType), Name: f.ResourceName,
		Principal: f.Principal, Host: f.Host, Operation: access.Operation(f.Operation), Permission: access.Permission(f.PermissionType),
	}
}

func wireACL(a access.ACL) kmsg.DeleteACLsResponseResultMatchingACL {
	return kmsg.DeleteACLsResponseResultMatchingACL{
		ResourceType: kmsg.ACLResourceType(a.Kind), ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern), ResourceName: a.Name,
		Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission),
	}
}
