package access

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/google/uuid"

	"queenmq/queen/access/internal/dn"
	"queenmq/store"
)

// Image is one version of all users, ACLs and quotas. Its methods read memory only.
// Callers must not modify what they return.
type Image struct {
	version  uuid.UUID
	secret   []byte
	users    map[string]User
	disabled map[string]bool // includes the removed names
	removed  map[string]bool // see isRemoved
	acls     []ACL
	index    aclIndex
	quotas   map[QuotaEntity]map[string]float64
	replaced chan struct{}

	disablings map[string]int // how often each name has been disabled

	// loginRequired is set once an enabled superuser has a password. ANONYMOUS is then no superuser, whatever is stored.
	loginRequired   bool
	storedAnonymous User
	protected       protectedResources

	// passwords maps the HMAC of a correct name and password to a credential id.
	passwords sync.Map
}

func newImage(rows store.AccessRows, allowIfNoACL bool) *Image {
	all := store.AccessChange{InsertUsers: rows.Users, InsertACLs: rows.ACLs, InsertQuotas: rows.Quotas, DisableUsers: rows.Disabled, RemoveNames: rows.Removed}
	m := (&Image{secret: rows.Secret}).with(all, rows.Version, allowIfNoACL)
	m.disablings = rows.Disablings
	return m
}

// with returns the image after a change, which it applies as the SQL function access_change does.
func (m *Image) with(c store.AccessChange, version uuid.UUID, allowIfNoACL bool) *Image {
	next := &Image{
		version: version, secret: m.secret, users: cloneMap(m.users),
		disabled: cloneMap(m.disabled), removed: cloneMap(m.removed), disablings: cloneMap(m.disablings),
		acls: m.acls, index: m.index, protected: m.protected, quotas: changeQuotas(m.quotas, c), replaced: make(chan struct{}),
	}
	next.changeUsers(c, m.storedAnonymous)
	if m.index == nil || len(c.DeleteACLs)+len(c.InsertACLs) > 0 {
		next.acls = changeACLs(m.acls, c)
		next.index = newACLIndex(next.acls)
		if allowIfNoACL {
			next.protected = newProtectedResources(next.acls)
		}
	}
	return next
}

// cloneMap is maps.Clone, but never returns nil.
func cloneMap[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return map[K]V{}
	}
	return maps.Clone(m)
}

// changeUsers completes a new image. anonymous is ANONYMOUS as stored before the change.
func (m *Image) changeUsers(c store.AccessChange, anonymous User) {
	if _, exists := m.users[AnonymousUser]; exists {
		m.users[AnonymousUser] = anonymous
	}
	for _, name := range c.DeleteUsers {
		delete(m.users, name)
	}
	for _, row := range c.InsertUsers {
		m.users[row.Name] = userFromRow(row, m.secret)
	}
	for _, name := range c.EnableUsers {
		delete(m.disabled, name)
		delete(m.removed, name)
	}
	for _, name := range c.RemoveNames {
		m.removed[name] = true
	}
	for _, name := range slices.Concat(c.DisableUsers, c.RemoveNames) {
		m.disabled[name] = true
		m.disablings[name]++
	}
	for _, u := range m.users {
		m.loginRequired = m.loginRequired || u.Superuser && len(u.Credentials) > 0 && !m.disabled[u.Name]
	}
	m.storedAnonymous = m.users[AnonymousUser]
	if _, exists := m.users[AnonymousUser]; exists && m.loginRequired {
		m.users[AnonymousUser] = User{Name: AnonymousUser}
	}
}

// changeACLs returns a copy of acls with the change, sorted by principal and resource.
func changeACLs(acls []ACL, c store.AccessChange) []ACL {
	deleted := make(map[ACL]bool, len(c.DeleteACLs))
	for _, row := range c.DeleteACLs {
		deleted[aclFromRow(row)] = true
	}
	acls = slices.DeleteFunc(slices.Clone(acls), func(a ACL) bool { return deleted[a] })
	for _, row := range c.InsertACLs {
		acls = append(acls, aclFromRow(row))
	}
	slices.SortFunc(acls, func(a, b ACL) int {
		if a.Principal != b.Principal {
			return strings.Compare(a.Principal, b.Principal)
		}
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), strings.Compare(a.Name, b.Name), cmp.Compare(a.Pattern, b.Pattern),
			cmp.Compare(a.Operation, b.Operation), strings.Compare(a.Host, b.Host), cmp.Compare(a.Permission, b.Permission))
	})
	return acls
}

// imageOf builds an image under the service's configuration.
func (s *Service) imageOf(rows store.AccessRows) *Image { return newImage(rows, s.cfg.AllowIfNoACL) }

// Replaced is closed once [Service.Image] returns a newer image.
func (m *Image) Replaced() <-chan struct{} { return m.replaced }

// User returns the user of that name.
func (m *Image) User(name string) (User, bool) {
	u, ok := m.users[name]
	return u, ok
}

// Users returns all users, sorted by name.
func (m *Image) Users() []User {
	return slices.SortedFunc(maps.Values(m.users), func(a, b User) int { return strings.Compare(a.Name, b.Name) })
}

// ACLs returns the ACLs that f selects, sorted by principal and resource.
func (m *Image) ACLs(f Filter) []ACL {
	found := []ACL{}
	for _, a := range m.acls {
		if f.Matches(a) {
			found = append(found, a)
		}
	}
	return found
}

// standing reports whether id still holds, and whether it is a superuser. A token or
// certificate never is, or else its issuer could appoint superusers.
func (m *Image) standing(id *Identity) (valid, superuser bool) {
	if id == nil || m.disables(id) || m.disabledSinceLogin(id) || id.withdrawn != nil && id.withdrawn() {
		return false, false
	}
	user, exists := m.users[id.User]
	switch id.Proof {
	case ProofToken, ProofCertificate:
		return true, false
	case ProofNoneTLS:
		valid = exists && id.User == AnonymousUser
		return valid, false
	case ProofNone:
		valid = exists && id.User == AnonymousUser
	case ProofPassword:
		valid = slices.ContainsFunc(user.Credentials, func(c Credential) bool { return c.id == id.Credential })
	}
	return valid, valid && user.Superuser
}

// Valid reports false if id's password was changed or its user disabled or removed, including
// ANONYMOUS, or if its token's key or its certificate is no longer trusted.
// Such an identity is allowed nothing. Token expiry is [Identity.Expired].
func (m *Image) Valid(id *Identity) bool {
	valid, _ := m.standing(id)
	return valid
}

// Superuser reports whether id is exempt from ACLs.
func (m *Image) Superuser(id *Identity) bool {
	_, superuser := m.standing(id)
	return superuser
}

// Decision is the result of authorization, with its reason.
type Decision struct {
	Allowed   bool `json:"allowed"`
	Superuser bool `json:"superuser"`
	Disabled  bool `json:"disabled,omitempty"`
	ACL       *ACL `json:"acl,omitempty"` // the ACL that decided, if any
}

// Decide applies Kafka's rules: a deny wins over an allow, and without either the
// operation is refused, unless Config.AllowIfNoACL applies.
func (m *Image) Decide(id *Identity, op Operation, resource Resource) Decision {
	if valid, superuser := m.standing(id); !valid || superuser || id.needsLogin(op, resource.Kind) {
		return Decision{Allowed: superuser, Superuser: superuser, Disabled: !valid && id != nil && m.disables(id)}
	}
	acl := m.index.decide(id, op, resource)
	return Decision{Allowed: acl != nil && acl.Permission == Allow || m.protected.allows(op, resource), ACL: acl}
}

// Allowed reports whether id may perform op on the resource.
func (m *Image) Allowed(id *Identity, op Operation, resource Resource) bool {
	return m.Decide(id, op, resource).Allowed
}

// mayCreate reports whether id has Create on the topic or on the cluster.
func (m *Image) mayCreate(id *Identity, topic string) bool {
	return m.Allowed(id, Create, Topic(topic)) || m.Allowed(id, Create, Cluster())
}

// Denied reports whether a deny ACL applies. The lack of an allow ACL does not count.
func (m *Image) Denied(id *Identity, op Operation, resource Resource) bool {
	acl := m.Decide(id, op, resource).ACL
	return acl != nil && acl.Permission == Deny
}

// AllowedAny reports whether id may perform op on some resource of a kind.
func (m *Image) AllowedAny(id *Identity, op Operation, kind Kind) bool {
	valid, superuser := m.standing(id)
	return superuser || valid && (m.index.allowsAny(id, op, kind) || m.protected.open(Resource{Kind: kind}))
}

// Impersonate returns the identity that a user would have after logging in, so that
// an administrator can test ACLs. Roles, or a name without a password, imply a token.
func (m *Image) Impersonate(name string, roles []string, host string) *Identity {
	if name == AnonymousUser {
		return Anonymous(host)
	}
	if credentials := m.users[name].Credentials; len(credentials) > 0 && len(roles) == 0 {
		return passwordIdentity(name, host, credentials[0].id)
	}
	return &Identity{User: name, Roles: roles, Proof: ProofToken, Host: host, formerUser: dn.FormerName(name)}
}
