package httpapi

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"queenmq/queen/access"
	"queenmq/queen/api"
)

// listACLs serves GET /api/v1/acls?principal=&resourceType=&resourceName=. A name selects
// every ACL that applies to it, including prefixes and wildcards.
func (s *Server) listACLs(x *exchange) (answer, error) {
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
		return answer{}, err
	}
	image, err := x.accessImage()
	if err != nil {
		return answer{}, err
	}
	return okJSON(api.ACLList{ACLs: convert(image.ACLs(filter), apiACL)}), nil
}

func apiACL(a *access.ACL) api.ACL {
	return api.ACL{
		ResourceType: a.Kind.String(), PatternType: a.Pattern.String(), ResourceName: a.Name,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation.String(), Permission: a.Permission.String(),
	}
}

// createACLs serves POST /api/v1/acls {"acls":[…]}.
func (s *Server) createACLs(x *exchange) (answer, error) {
	acls, err := x.readACLs(checkMatchable)
	if err != nil {
		return answer{}, err
	}
	return x.changeAccess(http.StatusCreated, func(a *access.Service) error { return a.CreateACLs(x.req.Context(), x.client, acls) })
}

// checkMatchable refuses ACLs that Kafka would store, but that can never match a client.
func checkMatchable(a access.ACL) error {
	kind, name, _ := strings.Cut(a.Principal, ":")
	if name == "" || kind != "User" && (kind != "Role" || name == access.Wildcard) {
		return refuse("", "principal %.80q must be User:NAME, Role:NAME or User:*", a.Principal)
	}
	if _, err := netip.ParseAddr(a.Host); err != nil && a.Host != access.Wildcard {
		return refuse("", "host %.80q must be one IP address or *", a.Host)
	}
	return a.Validate()
}

// deleteACLs serves POST /api/v1/acls/delete {"acls":[…]} and returns those that existed.
func (s *Server) deleteACLs(x *exchange) (answer, error) {
	acls, err := x.readACLs(access.ACL.Validate)
	if err != nil {
		return answer{}, err
	}
	if s.cfg.Access == nil {
		return answer{}, errNoAccess
	}
	var filters []access.Filter
	for _, a := range acls {
		filters = append(filters, a.Filter())
	}
	matches, err := s.cfg.Access.DeleteACLs(x.req.Context(), x.client, filters)
	if err != nil {
		return answer{}, err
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
			return check(a)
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
	}.read(r)
	if a.Kind == access.KindCluster && a.Name == "" {
		a.Name = access.ClusterName
	}
	return a, err
}

// checkACL serves GET /api/v1/acls/check?user=&roles=&host=&operation=&resourceType=&resourceName=.
func (s *Server) checkACL(x *exchange) (answer, error) {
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
		return answer{}, err
	case client.User == "" && len(client.Roles) == 0, op == 0, resource.Kind == 0, resource.Name == "":
		return answer{}, badRequest("invalid_request", "user or roles, operation, resourceType and resourceName are required")
	}
	image, err := x.accessImage()
	if err != nil {
		return answer{}, err
	}
	d := image.Decide(image.Impersonate(client.User, client.Roles, client.Host), op, resource)
	decision := api.Decision{Allowed: d.Allowed, Superuser: d.Superuser}
	if d.ACL != nil {
		decision.ACL = ptr(apiACL(d.ACL))
	}
	return okJSON(decision), nil
}
