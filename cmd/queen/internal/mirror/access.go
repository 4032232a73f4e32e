package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/access"
	"queenmq/queen/api"
)

// accessChangesMax limits the ACLs or quotas in one request.
const accessChangesMax = 1000

// sourceACLs returns the source's ACLs. Those that deny come first, so that a copy that ends early
// has granted nothing that the source denies.
func (m *Mirror) sourceACLs(ctx context.Context) ([]api.ACL, error) {
	resources, err := m.cfg.Source.ACLs(ctx)
	if errors.Is(err, kafkaread.ErrUnsupported) {
		return nil, fmt.Errorf("read the source's ACLs: %w; create them with queen acl instead of --acls", err)
	} else if err != nil {
		return nil, fmt.Errorf("read the source's ACLs, which needs Describe on its cluster: %w", err)
	}
	var denying, allowing []api.ACL
	for _, r := range resources {
		for _, e := range r.ACLs {
			a := access.ACL{
				Kind: access.Kind(r.ResourceType), Pattern: access.Pattern(r.ResourcePatternType), Name: r.ResourceName,
				Principal: e.Principal, Host: e.Host, Operation: access.Operation(e.Operation), Permission: access.Permission(e.PermissionType),
			}
			converted := api.ACL{
				ResourceType: a.Kind.String(), PatternType: a.Pattern.String(), ResourceName: a.Name,
				Principal: a.Principal, Host: a.Host, Operation: a.Operation.String(), Permission: a.Permission.String(),
			}
			switch err := a.Check(); {
			case err != nil && a.Permission == access.Deny:
				return nil, fmt.Errorf("Queen cannot store the source's ACL %q: %w; without it the others would allow too much, so create them with queen acl instead of --acls", a, err)
			case err != nil:
				m.notices.once("the ACL %q is not copied: %v", a, err)
			case a.Permission == access.Deny:
				denying = append(denying, converted)
			default:
				allowing = append(allowing, converted)
			}
		}
	}
	return append(denying, allowing...), nil
}

// sourceQuotas returns the source's quotas for users and client ids.
func (m *Mirror) sourceQuotas(ctx context.Context) (changes []api.QuotaChange, err error) {
	quotas, err := m.cfg.Source.Quotas(ctx)
	if errors.Is(err, kafkaread.ErrUnsupported) {
		return nil, fmt.Errorf("the source's quotas are not copied, because %w, which came with Kafka 2.6; if it has any, set them with queen quota set", err)
	} else if err != nil {
		return nil, fmt.Errorf("read the source's quotas, which needs DescribeConfigs on its cluster: %w", err)
	}
	for _, q := range quotas {
		entity, err := quotaEntity(q.Entity)
		if err != nil {
			m.notices.once("the quota of %s is not copied: %v", q.Entity, err)
			continue
		}
		change := api.QuotaChange{QuotaEntity: entity, Limits: make(map[string]*string)}
		for _, v := range q.Values {
			change.Limits[v.Key] = new(strconv.FormatFloat(v.Value, 'f', -1, 64))
		}
		changes = append(changes, change)
	}
	return changes, nil
}

func quotaEntity(parts kadm.ClientQuotaEntity) (e api.QuotaEntity, err error) {
	for _, part := range parts {
		name, isDefault := &e.User, &e.DefaultUser
		if part.Type == "client-id" {
			name, isDefault = &e.ClientID, &e.DefaultClientID
		}
		if part.Type != "user" && part.Type != "client-id" || part.Name != nil && *part.Name == "" {
			return e, errors.New("Queen has quotas only for users and client ids that are not empty")
		}
		*isDefault = part.Name == nil
		if part.Name != nil {
			*name = *part.Name
		}
	}
	return e, nil
}

// copyAccess adds the source's ACLs and sets its quotas. It removes nothing.
func (m *Mirror) copyAccess(ctx context.Context) error {
	acls, err := m.sourceACLs(ctx)
	if err != nil {
		return err
	}
	quotas, err := m.sourceQuotas(ctx)
	if errors.Is(err, kafkaread.ErrUnsupported) {
		m.notices.once("%v", err)
	} else if err != nil {
		return err
	}
	for chunk := range slices.Chunk(quotas, accessChangesMax) {
		if _, err := m.queen().AlterQuotas(ctx, chunk...); err != nil {
			return err
		}
	}
	for chunk := range slices.Chunk(acls, accessChangesMax) {
		created, err := m.queen().CreateACLs(ctx, chunk...)
		if err != nil {
			return err
		}
		for _, warning := range created.Warnings {
			m.notices.once("%s", warning)
		}
	}
	m.cfg.Notice(fmt.Sprintf("copied ACLs: %d, quotas: %d", len(acls), len(quotas)))
	return nil
}
