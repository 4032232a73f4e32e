package httpapi

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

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

// checkQuota finds the meter of a route, and refuses the request while its client is above the
// quota. HTTP clients have the empty client id.
func (x *exchange) checkQuota(quota string) error {
	if quota == "" || !x.s.cfg.Quotas {
		return nil
	}
	x.meter = x.s.cfg.Access.Meter(x.client, "", quota)
	delay := x.meter.Admit()
	if delay == 0 {
		return nil
	}
	if x.req.Header.Get("Expect") == "" { // many clients read the response only after sending the body
		_, _ = io.CopyN(io.Discard, x.req.Body, x.s.cfg.PushBytesMax)
	}
	seconds := int((delay + time.Second - 1) / time.Second)
	x.w.Header().Set("Retry-After", strconv.Itoa(seconds))
	return &problem{
		status: http.StatusTooManyRequests, word: "quota_exceeded",
		text: fmt.Sprintf("%s is above its quota %s; nothing was changed, so repeat the request in %d s", x.client.Principal(), quota, seconds),
	}
}

// handleMetered calls the route's handler. It charges the request body of a producer and the
// response body of a consumer.
func (x *exchange) handleMetered(row *route) (response, error) {
	if row.quota == access.ProducerByteRate {
		x.meter.Charge(len(x.body))
	}
	a, err := row.handle(x.s, x)
	if row.quota == access.ConsumerByteRate {
		x.meter.Charge(len(a.body))
	}
	return a, err
}
