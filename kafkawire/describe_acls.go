package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
)

// describeACLs handles DescribeAcls (29) v0–3. v0 sees only literal ACLs.
func (c *conn) describeACLs(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeACLsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeACLsResponse)
	filter := aclFilter(kmsg.DeleteACLsRequestFilter{
		ResourceType: req.ResourceType, ResourceName: req.ResourceName, ResourcePatternType: req.ResourcePatternType,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, PermissionType: req.PermissionType,
	})
	acls, err := c.caller(ctx, r).ACLs(ctx, filter)
	err = c.logUnexpected(r, denial(access.KindCluster, err))
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = adminCode(err), message(err)
		return resp, nil
	}
	indexes := map[access.ACL]int{} // by resource pattern
	for _, a := range acls {
		pattern, w := access.ACL{Kind: a.Kind, Pattern: a.Pattern, Name: a.Name}, wireACL(a)
		i, ok := indexes[pattern]
		if !ok {
			i = len(resp.Resources)
			indexes[pattern] = i
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: w.ResourceType, ResourceName: w.ResourceName, ResourcePatternType: w.ResourcePatternType,
			})
		}
		resp.Resources[i].ACLs = append(resp.Resources[i].ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: w.Principal, Host: w.Host, Operation: w.Operation, PermissionType: w.PermissionType,
		})
	}
	return resp, nil
}
