package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// alterClientQuotas handles AlterClientQuotas (49) v0–1 for users and client ids. Each
// invalid entry gets its own error, and the others are stored together.
func (c *conn) alterClientQuotas(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AlterClientQuotasRequest)
	resp := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	err := c.requireOnCluster(ctx, r, admin.AlterQuotas)
	rejected := make([]error, len(req.Entries))
	var valid []access.QuotaChange
	for i, e := range req.Entries {
		changes, invalid := quotaChanges(e)
		rejected[i] = cmp.Or(err, invalid)
		if rejected[i] == nil {
			valid = append(valid, changes...)
		}
	}
	if len(valid) > 0 && !req.ValidateOnly {
		_, err = c.caller(ctx, r).AlterQuotas(ctx, valid)
		err = c.logUnexpected(r, denial(access.KindCluster, err))
	}
	for i, e := range req.Entries {
		err := cmp.Or(rejected[i], err)
		entry := kmsg.AlterClientQuotasResponseEntry{ErrorCode: adminCode(err), ErrorMessage: message(err)}
		for _, part := range e.Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
		resp.Entries = append(resp.Entries, entry)
	}
	return resp, nil
}

func quotaChanges(e kmsg.AlterClientQuotasRequestEntry) (changes []access.QuotaChange, err error) {
	var entity access.QuotaEntity
	for _, part := range e.Entity {
		name := access.QuotaName{Scope: access.ScopeDefault}
		if part.Name != nil {
			name = access.QuotaName{Scope: access.ScopeNamed, Name: *part.Name}
		}
		switch {
		case part.Type == entityUser && entity.User.Scope == access.ScopeNone:
			entity.User = name
		case part.Type == entityClientID && entity.Client.Scope == access.ScopeNone:
			entity.Client = name
		default:
			return nil, fmt.Errorf("%w: entity type %.40q is unsupported or repeated; use user and client-id, once each", queentype.ErrInvalidRequest, part.Type)
		}
	}
	for _, op := range e.Ops {
		change := access.QuotaChange{Entity: entity, Key: op.Key, Value: op.Value, Remove: op.Remove}
		if err := change.Validate(); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(changes, func(c access.QuotaChange) bool { return c.Key == op.Key }) {
			return nil, fmt.Errorf("%w: quota %s is listed more than once", queentype.ErrInvalidRequest, op.Key)
		}
		changes = append(changes, change)
	}
	return changes, nil
}
