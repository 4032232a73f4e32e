package access

import (
	"context"
	"maps"
	"slices"
	"strings"

	"queenmq/queen/access/internal/dn"
	"queenmq/store"
)

// Disabled reports whether a user name is disabled. See [Service.SetDisabled]. A removed name does not count.
func (m *Image) Disabled(name string) bool {
	return slices.ContainsFunc(m.refusedSpellings(name), func(n string) bool { return !m.isRemoved(n) })
}

// DisabledUsers returns the disabled names, sorted. They need not be among [Image.Users].
func (m *Image) DisabledUsers() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.disabled)), m.isRemoved)
}

// isRemoved reports whether a name is refused because its user was removed. A broker of the previous release can store
// credentials without enabling the name, which then counts as disabled.
func (m *Image) isRemoved(name string) bool {
	_, stored := m.users[name]
	return m.removed[name] && !stored
}

// refusedSpellings returns the disabled or removed names among both spellings of a certificate's subject.
func (m *Image) refusedSpellings(name string) []string {
	return slices.DeleteFunc([]string{name, dn.FormerName(name)}, func(n string) bool { return !m.disabled[n] })
}

// SetDisabled disables or enables a user name. A disabled name cannot log in with any password,
// token or certificate, and its sessions end. Its password and ACLs are kept, and no other user is
// affected. Only adding its user enables a removed name.
func (s *Service) SetDisabled(ctx context.Context, by *Identity, name string, disabled bool) error {
	switch {
	case !validUserName(name):
		return errUserName
	case name == AnonymousUser:
		return invalid("%s cannot be disabled: remove it to end access without login", AnonymousUser)
	}
	isPrincipal := strings.HasPrefix(name, "User:") || strings.HasPrefix(name, "Role:")
	return s.change(ctx, by, func(m *Image) (change store.AccessChange, err error) {
		switch {
		case !disabled && m.isRemoved(name):
			return change, invalid("the user %q was removed with its ACLs: add it again instead", name)
		case !disabled:
			return store.AccessChange{EnableUsers: m.refusedSpellings(name)}, nil
		case m.disabled[name]:
			return change, nil
		case isPrincipal && m.users[name].Name == "":
			return change, invalid("%.80q is a principal: give the user's name without User:; a role cannot be disabled", name)
		case len(m.disabled)-len(m.removed) >= UsersMax:
			return change, invalid("a cluster holds at most %d disabled users: enable those whose tokens and certificates have expired", UsersMax)
		case m.users[name].Superuser:
			if err := checkDemotion(m, name); err != nil {
				return change, err
			}
		}
		return store.AccessChange{DisableUsers: []string{name}}, nil
	})
}

// admit ends a login whose credentials were correct.
func (s *Service) admit(ctx context.Context, id *Identity) (*Identity, error) {
	if !s.Checker(ctx, id).holds(func(m *Image) bool { return !m.disables(id) }) {
		return nil, s.FailLogin(ctx, id.Host, id.User, "the user is disabled or removed")
	}
	id.disablings = new(s.Image().timesDisabled(id))
	return id, nil
}

func (m *Image) disables(id *Identity) bool { return m.disabled[id.User] || m.disabled[id.formerUser] }

func (m *Image) timesDisabled(id *Identity) int {
	return m.disablings[id.User] + m.disablings[id.formerUser]
}

// disabledSinceLogin keeps a session from working again when its user is enabled.
func (m *Image) disabledSinceLogin(id *Identity) bool {
	return id.disablings != nil && *id.disablings != m.timesDisabled(id)
}
