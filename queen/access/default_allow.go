package access

import (
	"fmt"
	"slices"
	"strings"
)

// protectedResources holds the ACLs of all principals by resource type. It implements
// Config.AllowIfNoACL, and is nil when that is off.
type protectedResources map[Kind]*ruleSet

func newProtectedResources(acls []ACL) protectedResources {
	p := protectedResources{}
	for i, a := range acls {
		if p[a.Kind] == nil {
			p[a.Kind] = newRuleSet()
		}
		p[a.Kind].add(rule{ACL: &acls[i]})
	}
	return p
}

// open reports whether everyone may use the resource because no ACL matches it.
func (p protectedResources) open(resource Resource) bool {
	open := p != nil
	if resource.Kind == KindGroup && strings.HasPrefix(resource.Name, DefaultGroupName+":") {
		open = p.open(Group(DefaultGroupName)) // an ACL for the default group closes it in every queue
	}
	if set := p[resource.Kind]; set != nil {
		set.eachMatch(resource.Name, func(rules []rule) { open = open && len(rules) == 0 })
	}
	return open
}

// allows is open, except for the operations that administer the cluster. Kafka opens those too, so that any
// user can make itself an administrator.
func (p protectedResources) allows(op Operation, resource Resource) bool {
	administers := resource.Kind == KindCluster && (op == Alter || op == AlterConfigs || op == ClusterAction)
	return !administers && p.open(resource)
}

// Lockout returns a warning if creating a would take access from other users. That happens under
// Config.AllowIfNoACL, where the first ACL of a resource closes it.
func (m *Image) Lockout(a ACL) string {
	resource, what := Resource{a.Kind, a.Name}, fmt.Sprintf("%s %.80q", a.Kind, a.Name)
	switch {
	case a.Kind == KindGroup && strings.HasPrefix(a.Name, DefaultGroupName+":"):
		return "" // it leaves the default group open
	case a.Kind == KindCluster:
		resource, what = Cluster(), "the cluster"
	case a.Pattern == Prefixed:
		resource.Name += "\x00" // no literal ACL matches this name
		what = fmt.Sprintf("each %s that starts with %.80q", a.Kind, a.Name)
	case a.Name == Wildcard:
		what = fmt.Sprintf("every %s", a.Kind)
	}
	if !m.protected.open(resource) || a.Permission == Allow && a.Principal == "User:"+Wildcard && a.Operation == All && a.Host == Wildcard {
		return ""
	}
	warning := "the broker runs with --allow-if-no-acl, so this ACL closes " + what + " to all users who have no allow ACL for it"
	if a.Permission == Deny && strings.HasPrefix(a.Principal, "User:") && a.Principal != "User:"+Wildcard {
		warning += "; to revoke only one user, use queen user disable instead"
	}
	return warning
}

// checkStaysClosed refuses to remove a user's ACLs if that would open a resource to all users.
func (m *Image) checkStaysClosed(own Filter) error {
	if m.protected == nil {
		return nil
	}
	after := &Image{protected: newProtectedResources(slices.DeleteFunc(slices.Clone(m.acls), own.Matches))}
	for _, a := range m.ACLs(own) {
		if after.Lockout(a) != "" {
			return fmt.Errorf("%w: the broker runs with --allow-if-no-acl, so removing the user's ACL (%s) would open that resource to all users: "+
				"disable the user instead, or first give the resource another ACL, or remove this one", ErrUnsafeChange, a)
		}
	}
	return nil
}
