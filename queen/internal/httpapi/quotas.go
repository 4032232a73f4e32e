package httpapi

import (
	"maps"
	"slices"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/api"
)

// listQuotas serves GET /api/v1/quotas.
func (s *Server) listQuotas(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	quotas, err := x.caller.Quotas(ctx)
	return okJSON(api.QuotaList{Quotas: convert(quotas, apiQuota)}), err
}

// alterQuotas serves POST /api/v1/quotas {"quotas":[…]}. It applies all changes or none, and returns
// the quotas of the entities in the request.
func (s *Server) alterQuotas(x *exchange) (response, error) {
	var changes []access.QuotaChange
	err := x.readBodyFields(fieldReaders{"quotas": func(r *reader) error {
		return r.array(func(int) error {
			more, err := readQuotaChanges(r)
			changes = append(changes, more...)
			return err
		})
	}})
	switch {
	case err != nil:
		return response{}, err
	case changes == nil:
		return response{}, badRequest("invalid_request", "quotas is missing or empty")
	}
	ctx, cancel := x.context()
	defer cancel()
	quotas, err := x.caller.AlterQuotas(ctx, changes)
	return okJSON(api.QuotaList{Quotas: convert(quotas, apiQuota)}), err
}

// readQuotaChanges reads one entity with its limits.
func readQuotaChanges(r *reader) (changes []access.QuotaChange, _ error) {
	var user, client *string
	var defaultUser, defaultClient bool
	var limits topicBody
	err := fieldReaders{
		"user": ifPresent(&user, stringInto), "defaultUser": boolInto(&defaultUser),
		"clientId": ifPresent(&client, stringInto), "defaultClientId": boolInto(&defaultClient),
		"limits": limits.readConfigs,
		// A response can be sent back as a request.
		"noEffect": func(r *reader) error { _, err := r.raw(); return err },
	}.read(r)
	switch {
	case err != nil:
		return nil, err
	case user != nil && defaultUser:
		return nil, refuse("", "has both user and defaultUser; set only one")
	case client != nil && defaultClient:
		return nil, refuse("", "has both clientId and defaultClientId; set only one")
	case len(limits.configs) == 0:
		return nil, refuse("", `needs limits, such as {"producer_byte_rate":"10MB"}`)
	}
	entity := access.QuotaEntity{User: quotaName(user, defaultUser), Client: quotaName(client, defaultClient)}
	for _, key := range slices.Sorted(maps.Keys(limits.configs)) {
		change, err := admin.ParseQuota(entity, key, limits.configs[key])
		if err != nil {
			return nil, err
		}
		changes = append(changes, change)
	}
	return changes, nil
}

func quotaName(name *string, isDefault bool) access.QuotaName {
	switch {
	case name != nil:
		return access.QuotaName{Scope: access.ScopeNamed, Name: *name}
	case isDefault:
		return access.QuotaName{Scope: access.ScopeDefault}
	}
	return access.QuotaName{}
}

func apiQuota(q *access.Quota) api.Quota {
	user, client := q.Entity.User, q.Entity.Client
	return api.Quota{
		QuotaEntity: api.QuotaEntity{
			User: user.Name, DefaultUser: user.Scope == access.ScopeDefault,
			ClientID: client.Name, DefaultClientID: client.Scope == access.ScopeDefault,
		},
		Limits:   q.Values,
		NoEffect: slices.DeleteFunc(slices.Sorted(maps.Keys(q.Values)), access.QuotaEnforced),
	}
}
