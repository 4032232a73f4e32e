package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// Quota entity types. There are no quotas for IP addresses.
const (
	entityUser     = "user"
	entityClientID = "client-id"
	entityIP       = "ip"
)

// describeClientQuotas handles DescribeClientQuotas (48) v0–1.
func (c *conn) describeClientQuotas(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeClientQuotasRequest)
	resp := req.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
	quotas, err := c.caller(ctx, r).Quotas(ctx)
	err = c.logUnexpected(r, denial(access.KindCluster, err))
	err = cmp.Or(err, checkQuotaFilter(req.Components))
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = adminCode(err), message(err)
		return resp, nil
	}
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // null means an error
	for _, q := range quotas {
		entry := kmsg.DescribeClientQuotasResponseEntry{Entity: wireEntity(q.Entity)}
		if !quotaFilterMatches(req, entry.Entity) {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(q.Values)) {
			entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: key, Value: q.Values[key]})
		}
		resp.Entries = append(resp.Entries, entry)
	}
	return resp, nil
}

func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) error {
	unused := map[string]bool{entityUser: true, entityClientID: true, entityIP: true}
	for _, f := range components {
		switch {
		case !unused[f.EntityType]:
			return fmt.Errorf("%w: entity type %.40q is unknown or repeated; use user and client-id, once each", queentype.ErrInvalidRequest, f.EntityType)
		case f.MatchType < kmsg.QuotasMatchTypeExact || f.MatchType > kmsg.QuotasMatchTypeAny:
			return fmt.Errorf("%w: unknown match type %d", queentype.ErrInvalidRequest, f.MatchType)
		case f.MatchType == kmsg.QuotasMatchTypeExact && f.Match == nil:
			return fmt.Errorf("%w: an exact match needs a name", queentype.ErrInvalidRequest)
		}
		delete(unused, f.EntityType)
	}
	return nil
}

// entityPart is the user or the client id of an entity. A null name is the default.
type entityPart = kmsg.DescribeClientQuotasResponseEntryEntity

func wireEntity(e access.QuotaEntity) (parts []entityPart) {
	if e.User.Scope != access.ScopeNone {
		parts = append(parts, entityPart{Type: entityUser, Name: optional(e.User.Name)})
	}
	if e.Client.Scope != access.ScopeNone {
		parts = append(parts, entityPart{Type: entityClientID, Name: optional(e.Client.Name)})
	}
	return parts
}

func quotaFilterMatches(req *kmsg.DescribeClientQuotasRequest, parts []entityPart) bool {
	for _, f := range req.Components {
		switch i := slices.IndexFunc(parts, func(p entityPart) bool { return p.Type == f.EntityType }); {
		case i < 0,
			f.MatchType == kmsg.QuotasMatchTypeDefault && parts[i].Name != nil,
			f.MatchType == kmsg.QuotasMatchTypeExact && (parts[i].Name == nil || *parts[i].Name != *f.Match):
			return false
		}
	}
	return !req.Strict || len(parts) == len(req.Components)
}
