package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
)

// describeUserSCRAMCredentials handles DescribeUserScramCredentials (50) v0. An empty list
// means all users that have a password.
func (c *conn) describeUserSCRAMCredentials(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeUserSCRAMCredentialsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	users, err := c.caller(ctx, r).Users(ctx)
	err = c.logUnexpected(r, denial(access.KindCluster, err))
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = adminCode(err), message(err)
		return resp, nil
	}
	var names []string
	counts := map[string]int{}
	for _, u := range req.Users {
		counts[u.Name]++
		if counts[u.Name] == 1 {
			names = append(names, u.Name)
		}
	}
	byName := make(map[string]access.User, len(users))
	for _, u := range users {
		byName[u.Name] = u.User
		if len(req.Users) == 0 && len(u.Credentials) > 0 {
			names = append(names, u.Name)
		}
	}
	for _, name := range names {
		result := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: name}
		switch u := byName[name]; {
		case counts[name] > 1:
			result.ErrorCode, result.ErrorMessage = errcode.DuplicateResource, optional("the request lists the user more than once")
		case len(u.Credentials) == 0:
			result.ErrorCode, result.ErrorMessage = errcode.ResourceNotFound, optional("the user has no SCRAM credentials")
		default:
			for _, cred := range u.Credentials {
				result.CredentialInfos = append(result.CredentialInfos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{
					Mechanism: int8(cred.Mechanism), Iterations: int32(cred.Iterations),
				})
			}
		}
		resp.Results = append(resp.Results, result)
	}
	return resp, nil
}
