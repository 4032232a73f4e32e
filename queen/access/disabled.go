package access

import (
	"context"
	"maps"
	"slices"
	"strings"

	"queenmq/queen/access/internal/dn"
	"queenmq/store"
)

// Disabled reports whether a user name is disabled. See [Service.SetDisabled].
func (m *Image) Disabled(name string) bool {
	return m.disabled[name] || m.disabled[dn.FormerName(name)]
}

// DisabledUsers returns the disabled names, sorted. They need not be among [Image.Users].
func (m *Image) DisabledUsers() []string { return slices.Sorted(maps.Keys(m.disabled)) }

// SetDisabled disables or enables a user name. A disabled name cannot log in with any password,
// token or certificate, and its sessions end. Its password and ACLs are kept, and no other user is
// affected.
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
		case !disabled: // under both spellings of a certificate's subject
			return store.AccessChange{EnableUsers: slices.DeleteFunc([]string{name, dn.FormerName(name)}, func(n string) bool { return !m.disabled[n] })}, nil
		case m.disabled[name]:
			return change, nil
		case isPrincipal && m.users[name].Name == "":
			return change, invalid("%.80q is a principal: give the user's name without User:; a role cannot be disabled", name)
		case len(m.disabled) >= UsersMax:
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
		return nil, s.FailLogin(ctx, id.Host, id.User, "the user is disabled")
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
