package kafkawire

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
	"queenmq/queen/admin"
)

var (
	errSCRAMMechanism      = errors.New("unknown SCRAM mechanism: use SCRAM-SHA-256 or SCRAM-SHA-512")
	errDuplicateCredential = errors.New("the request alters the same credential more than once")
)

// credentialChange collects the changes that a request makes to one user.
type credentialChange struct {
	set    []access.Credential
	remove []access.Mechanism
	seen   [access.SCRAMSHA512 + 1]bool
	err    error
}

// alterUserSCRAMCredentials handles AlterUserScramCredentials (51) v0. A user's changes are
// applied together or not at all, and may cover both mechanisms.
func (c *conn) alterUserSCRAMCredentials(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AlterUserSCRAMCredentialsRequest)
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	denied := c.requireOnCluster(ctx, r, admin.AlterAccess)
	changes := map[string]*credentialChange{}
	changeOf := func(user string, m access.Mechanism) *credentialChange {
		change := changes[user]
		if change == nil {
			change = &credentialChange{err: denied}
			changes[user] = change
			resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user})
		}
		switch {
		case change.err != nil:
		case m != access.SCRAMSHA256 && m != access.SCRAMSHA512:
			change.err = errSCRAMMechanism
		case change.seen[m]:
			change.err = errDuplicateCredential
		default:
			change.seen[m] = true
		}
		return change
	}
	for _, d := range req.Deletions {
		change := changeOf(d.Name, access.Mechanism(d.Mechanism))
		change.remove = append(change.remove, access.Mechanism(d.Mechanism))
	}
	for _, u := range req.Upsertions {
		if change := changeOf(u.Name, access.Mechanism(u.Mechanism)); change.err == nil {
			credential, err := access.NewCredential(access.Mechanism(u.Mechanism), int(u.Iterations), u.Salt, u.SaltedPassword)
			change.set, change.err = append(change.set, credential), err
		}
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	for i := range resp.Results {
		result := &resp.Results[i]
		change := changes[result.User]
		if change.err == nil {
			change.err = c.logUnexpected(r, c.srv.cfg.Access.AlterCredentials(ctx, r.identity, result.User, change.set, change.remove))
		}
		result.ErrorCode, result.ErrorMessage = adminCode(change.err), message(change.err)
	}
	return resp, nil
}
