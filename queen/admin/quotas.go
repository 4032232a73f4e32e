package admin

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/access"
	"queenmq/queen/parse"
)

// Quotas returns all client quotas, sorted by entity.
func (c Caller) Quotas(ctx context.Context) ([]access.Quota, error) {
	image, err := c.image(ctx, DescribeQuotas)
	if err != nil {
		return nil, err
	}
	return image.Quotas(), nil
}

// AlterQuotas is [access.Service.AlterQuotas]. It returns the quotas that the entities of the
// changes have afterward.
func (c Caller) AlterQuotas(ctx context.Context, changes []access.QuotaChange) ([]access.Quota, error) {
	service, err := c.accessFor(AlterQuotas)
	if err != nil {
		return nil, err
	}
	if err := service.AlterQuotas(ctx, c.id, changes); err != nil {
		return nil, err
	}
	changed := map[access.QuotaEntity]bool{}
	for _, change := range changes {
		changed[change.Entity] = true
	}
	return slices.DeleteFunc(service.Image().Quotas(), func(q access.Quota) bool { return !changed[q.Entity] }), nil
}

// ParseQuota returns the change that sets a limit to a value as people type it: a number, or for a
// byte rate also a size such as 10MB or 10MB/s. A nil value removes the limit.
func ParseQuota(entity access.QuotaEntity, key string, value *string) (access.QuotaChange, error) {
	change := access.QuotaChange{Entity: entity, Key: key, Remove: true}
	if err := change.Validate(); err != nil || value == nil {
		return change, err
	}
	text := strings.TrimSpace(*value)
	n, err := strconv.ParseFloat(text, 64)
	switch {
	case err == nil:
	case !access.QuotaEnforced(key):
		return change, invalid("quota %s must be a number, but is %.60q", key, text)
	default:
		bytes, err := parse.Size(strings.TrimSuffix(text, "/s"))
		if err != nil {
			return change, invalid("quota %s %s", key, err)
		}
		n = float64(bytes)
	}
	if n <= 0 {
		return change, invalid("quota %s is %v: it must be above 0; for no limit, remove the quota", key, n)
	}
	change.Value, change.Remove = n, false
	return change, change.Validate()
}
