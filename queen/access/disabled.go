package access

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// Disabled reports whether a user name is disabled. See [Service.SetDisabled].
func (m *Image) Disabled(name string) bool { return m.disabled[name] }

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
	return s.change(ctx, by, func(m *Image) (change store.AccessChange, err error) {
		switch {
		case m.disabled[name] == disabled:
			return change, nil
		case !disabled:
			return store.AccessChange{EnableUsers: []string{name}}, nil
		case len(m.disabled) >= UsersMax:
			return change, invalid("a cluster holds at most %d disabled users: enable those whose tokens and certificates have expired", UsersMax)
		case m.users[name].Superuser:
			if err := s.checkDemotion(ctx, m, by, name); err != nil {
				return change, err
			}
		}
		return store.AccessChange{DisableUsers: []string{name}}, s.checkAllBrokersDisable(ctx)
	})
}

func (s *Service) checkAllBrokersDisable(ctx context.Context) error {
	brokers, err := s.cfg.DB.LiveBrokers(ctx)
	for _, b := range brokers {
		if !b.EnforcesDisabledUsers() {
			return fmt.Errorf("%w: broker %d runs an older version and would keep serving the user: upgrade or stop it first", ErrUnsafeChange, b.ID)
		}
	}
	return dbcall.Wrap("list brokers", err)
}

// admit ends a login whose credentials were correct.
func (s *Service) admit(ctx context.Context, id *Identity) (*Identity, error) {
	if s.Checker(ctx, id).holds(func(m *Image) bool { return !m.disables(id) }) {
		return id, nil
	}
	return nil, s.FailLogin(ctx, id.Host, id.User, "the user is disabled")
}

func (m *Image) disables(id *Identity) bool { return m.disabled[id.User] || m.disabled[id.formerUser] }
