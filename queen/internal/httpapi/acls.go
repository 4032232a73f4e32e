package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"queenmq/queen/access"
	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// listACLs serves GET /api/v1/acls?principal=&resourceType=&resourceName=. A name selects
// every ACL that applies to it, including prefixes and wildcards.
func (s *Server) listACLs(x *exchange) (response, error) {
	filter := access.AnyACL()
	err := eachParam(x.req.URL.RawQuery, func(name, v string) error {
		switch name {
		case "principal":
			filter.Principal = &v
		case "resourceType":
			return filter.Kind.UnmarshalText([]byte(v))
		case "resourceName":
			filter.Name, filter.Pattern = &v, access.PatternMatch
		default:
			return noSuchParam()
		}
		return nil
	})
	if err != nil {
		return response{}, err
	}
	acls, err := x.caller.ACLs(x.req.Context(), filter)
	if err != nil {
		return response{}, err
	}
	return okJSON(api.ACLList{ACLs: convert(acls, apiACL)}), nil
}

func apiACL(a *access.ACL) api.ACL {
	return api.ACL{
		ResourceType: a.Kind.String(), PatternType: a.Pattern.String(), ResourceName: a.Name,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation.String(), Permission: a.Permission.String(), Warning: a.Warning(),
	}
}

// createACLs serves POST /api/v1/acls {"acls":[…]}.
func (s *Server) createACLs(x *exchange) (response, error) {
	acls, err := x.readACLs(access.ACL.Check) // as the Caller does, but the error names the element
	if err != nil {
		return response{}, err
	}
	lockouts, err := x.caller.Lockouts(x.req.Context(), acls)
	if err != nil {
		return response{}, err
	}
	created := api.ACLsCreated{Success: true, Warnings: lockouts}
	for _, a := range acls {
		if warning := a.Warning(); warning != "" && !slices.Contains(created.Warnings, warning) && len(created.Warnings) < warningsMax {
			created.Warnings = append(created.Warnings, warning)
		}
	}
	return response{status: http.StatusCreated, body: encode(created)}, x.caller.CreateACLs(x.req.Context(), acls)
}

// warningsMax limits the warnings of a response. The list of ACLs has them all.
const warningsMax = 100

// deleteACLs serves POST /api/v1/acls/delete {"acls":[…]} and returns those that existed.
func (s *Server) deleteACLs(x *exchange) (response, error) {
	acls, err := x.readACLs(access.ACL.Validate)
	if err != nil {
		return response{}, err
	}
	var filters []access.Filter
	for _, a := range acls {
		filters = append(filters, a.Filter())
	}
	matches, err := x.caller.DeleteACLs(x.req.Context(), filters)
	if err != nil {
		return response{}, err
	}
	return okJSON(api.ACLList{ACLs: convert(slices.Concat(matches...), apiACL)}), nil
}

func (x *exchange) readACLs(check func(access.ACL) error) (acls []access.ACL, err error) {
	err = x.readBodyFields(fieldReaders{"acls": func(r *reader) error {
		return r.array(func(int) error {
			a, err := readACL(r)
			if err != nil {
				return err
			}
			acls = append(acls, a)
			if err := check(a); err != nil {
				return refuse("", "%s", strings.TrimPrefix(err.Error(), queentype.ErrInvalidRequest.Error()+": "))
			}
			return nil
		})
	}})
	if err == nil && len(acls) == 0 {
		err = badRequest("invalid_request", "acls is missing or empty")
	}
	return acls, err
}

func readACL(r *reader) (access.ACL, error) {
	a := access.ACL{Pattern: access.Literal, Host: access.Wildcard, Permission: access.Allow}
	err := fieldReaders{
		"resourceType": textInto(&a.Kind), "patternType": textInto(&a.Pattern), "resourceName": stringInto(&a.Name),
		"principal": stringInto(&a.Principal), "host": stringInto(&a.Host),
		"operation": textInto(&a.Operation), "permission": textInto(&a.Permission),
		"warning": stringInto(new(string)), // so that a listed ACL can be sent back
	}.read(r)
	if a.Kind == access.KindCluster && a.Name == "" {
		a.Name = access.ClusterName
	}
	return a, err
}

// checkACL serves GET /api/v1/acls/check?user=&roles=&host=&operation=&resourceType=&resourceName=.
func (s *Server) checkACL(x *exchange) (response, error) {
	var client access.Identity
	var op access.Operation
	var resource access.Resource
	err := eachParam(x.req.URL.RawQuery, func(name, v string) error {
		switch name {
		case "user":
			client.User = v
		case "roles":
			client.Roles = strings.FieldsFunc(v, func(r rune) bool { return r == ',' })
		case "host":
			client.Host = access.HostOf(v)
		case "operation":
			return op.UnmarshalText([]byte(v))
		case "resourceType":
			return resource.Kind.UnmarshalText([]byte(v))
		case "resourceName":
			resource.Name = v
		default:
			return noSuchParam()
		}
		return nil
	})
	if resource.Kind == access.KindCluster {
		resource = access.Cluster()
	}
	switch {
	case err != nil:
		return response{}, err
	case client.User == "" && len(client.Roles) == 0, op == 0, resource.Kind == 0, resource.Name == "":
		return response{}, badRequest("invalid_request", "user or roles, operation, resourceType and resourceName are required")
	}
	d, err := x.caller.Decide(x.req.Context(), client, op, resource)
	if err != nil {
		return response{}, err
	}
	decision := api.Decision{Allowed: d.Allowed, Superuser: d.Superuser, Disabled: d.Disabled}
	if d.ACL != nil {
		decision.ACL = ptr(apiACL(d.ACL))
	}
	return okJSON(decision), nil
}
