package access

import (
	"slices"
	"strings"
)

// aclIndex finds the ACLs for a request with a few map lookups, however many there are.
type aclIndex map[subject]*ruleSet

// subject is a principal together with a resource type.
type subject struct {
	principalType, name string
	kind                Kind
}

// ruleSet holds the ACLs of one subject.
type ruleSet struct {
	all               []rule
	literal, prefixed map[string][]rule
	prefixLengths     []int // of the keys of prefixed
}

// rule is an ACL with its host in canonical form.
type rule struct {
	*ACL
	host string
}

func (r rule) applies(id *Identity, op Operation) bool {
	return (r.host == Wildcard || r.host == id.Host) && r.coversOperation(op)
}

func newACLIndex(acls []ACL) aclIndex {
	index := aclIndex{}
	for i, a := range acls {
		principalType, name, _ := strings.Cut(a.Principal, ":")
		key := subject{principalType, name, a.Kind}
		set := index[key]
		if set == nil {
			set = newRuleSet()
			index[key] = set
		}
		set.add(rule{&acls[i], HostOf(a.Host)})
	}
	return index
}

func newRuleSet() *ruleSet {
	return &ruleSet{literal: map[string][]rule{}, prefixed: map[string][]rule{}}
}

// eachMatch visits the rules whose pattern matches a resource name.
func (s *ruleSet) eachMatch(name string, visit func([]rule)) {
	visit(s.literal[name])
	visit(s.literal[Wildcard])
	for _, n := range s.prefixLengths {
		if n <= len(name) {
			visit(s.prefixed[name[:n]])
		}
	}
}

func (s *ruleSet) add(r rule) {
	s.all = append(s.all, r)
	if r.Pattern == Literal {
		s.literal[r.Name] = append(s.literal[r.Name], r)
		return
	}
	s.prefixed[r.Name] = append(s.prefixed[r.Name], r)
	if !slices.Contains(s.prefixLengths, len(r.Name)) {
		s.prefixLengths = append(s.prefixLengths, len(r.Name))
	}
}

// eachSet visits the rule sets of all principals that id has.
func (x aclIndex) eachSet(id *Identity, kind Kind, visit func(*ruleSet)) {
	for _, user := range [...]string{id.User, Wildcard} {
		if set := x[subject{"User", user, kind}]; set != nil {
			visit(set)
		}
	}
	if id.formerUser != "" {
		if set := x[subject{"User", id.formerUser, kind}]; set != nil {
			visit(set)
		}
	}
	for _, role := range id.Roles {
		if set := x[subject{"Role", role, kind}]; set != nil {
			visit(set)
		}
	}
}

// mentions reports whether an ACL has one of id's principals.
func (x aclIndex) mentions(id *Identity) (found bool) {
	for kind := range kindNames {
		x.eachSet(id, kind, func(*ruleSet) { found = true })
	}
	return found
}

// AppliesTo reports whether id has the ACL's principal. The ACL's host and resource are not compared.
func (a ACL) AppliesTo(id *Identity) bool { return newACLIndex([]ACL{a}).mentions(id) }

// decide returns a matching deny if there is one, or else a matching allow, or else nil.
func (x aclIndex) decide(id *Identity, op Operation, resource Resource) (decisive *ACL) {
	consider := func(rules []rule) {
		for _, r := range rules {
			if (decisive == nil || r.Permission == Deny) && r.applies(id, op) {
				decisive = r.ACL
			}
		}
	}
	x.eachSet(id, resource.Kind, func(set *ruleSet) { set.eachMatch(resource.Name, consider) })
	return decisive
}

// allowsAny reports whether op is allowed on some resource of a kind, existing or not.
func (x aclIndex) allowsAny(id *Identity, op Operation, kind Kind) (found bool) {
	usable := func(r rule) bool {
		if r.Permission != Allow || !r.applies(id, op) {
			return false
		}
		// No ACL contains NUL, so only a deny that covers the whole pattern matches the sample.
		sample := r.Name
		if r.Pattern == Prefixed {
			sample += "\x00"
		} else if r.Name == Wildcard {
			sample = "\x00"
		}
		decisive := x.decide(id, op, Resource{kind, sample})
		return decisive != nil && decisive.Permission == Allow
	}
	x.eachSet(id, kind, func(set *ruleSet) { found = found || slices.ContainsFunc(set.all, usable) })
	return found
}
