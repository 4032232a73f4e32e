package access

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"queenmq/store"
)

// UsersMax limits the users of a cluster. Clients with tokens or certificates need no user.
const UsersMax = 20_000

// User is ANONYMOUS, or a user with a password.
type User struct {
	Name        string
	Superuser   bool
	Credentials []Credential // at most one for each mechanism
}

func (u User) credential(m Mechanism) (Credential, bool) {
	for _, c := range u.Credentials {
		if c.Mechanism == m {
			return c, true
		}
	}
	return Credential{}, false
}

// KeepsReplacedPassword reports whether a password from CreateUser or UpdateUser still works although
// a Kafka client has set a new one. Release 0.2.0 left users in that state.
func (u User) KeepsReplacedPassword() bool {
	return len(u.Credentials) == len(mechanisms) && u.Credentials[0].derivedByBroker() != u.Credentials[1].derivedByBroker()
}

func (u *User) dropCredential(m Mechanism) {
	u.Credentials = slices.DeleteFunc(slices.Clone(u.Credentials), func(c Credential) bool { return c.Mechanism == m })
}

// CreateUser adds a user. The password of ANONYMOUS must be empty.
func (s *Service) CreateUser(ctx context.Context, by *Identity, name, password string, superuser bool) error {
	return s.changeUser(ctx, by, name, func(u *User, exists bool) (keep bool, err error) {
		if exists {
			return false, fmt.Errorf("%w: %q", ErrUserExists, name)
		}
		if s.Image().Disabled(name) {
			return false, invalid("the name %q is disabled: enable it first, or choose another", name)
		}
		u.Superuser = superuser
		if name != AnonymousUser || password != "" {
			u.Credentials, err = credentialsFor(password)
		}
		return true, err
	})
}

// UpdateUser sets the password, the superuser flag or both. nil leaves a value unchanged.
func (s *Service) UpdateUser(ctx context.Context, by *Identity, name string, password *string, superuser *bool) error {
	return s.changeUser(ctx, by, name, func(u *User, exists bool) (keep bool, err error) {
		if !exists {
			return false, fmt.Errorf("%w: user %q", ErrNotFound, name)
		}
		if superuser != nil {
			u.Superuser = *superuser
		}
		if password != nil {
			u.Credentials, err = credentialsFor(*password)
		}
		return true, err
	})
}

// DeleteUser removes a user with its ACLs, which a later user of that name would otherwise inherit. The name cannot log in
// until it is added again, because a token or certificate would have the rights of its roles and of User:*, without the user's denies.
func (s *Service) DeleteUser(ctx context.Context, by *Identity, name string) error {
	if !validUserName(name) {
		return errUserName
	}
	return s.change(ctx, by, func(m *Image) (change store.AccessChange, err error) {
		u, exists := m.users[name]
		if !exists {
			return change, fmt.Errorf("%w: user %q; to refuse the tokens and certificates of a name without a user, disable it", ErrNotFound, name)
		}
		if u.Superuser {
			if err := checkDemotion(m, name); err != nil {
				return change, err
			}
		}
		own := AnyACL()
		own.Principal = new("User:" + name)
		change.DeleteUsers = []string{name}
		if name != AnonymousUser { // no token or certificate has that name
			change.RemoveNames = []string{name}
		}
		for _, a := range m.ACLs(own) {
			change.DeleteACLs = append(change.DeleteACLs, a.row())
		}
		return change, m.checkStaysClosed(own)
	})
}

// EnsureSuperuser makes name an enabled superuser with that password. If it already has the
// password, its sessions stay valid, so every broker can call this when it starts.
func (s *Service) EnsureSuperuser(ctx context.Context, name, password string) error {
	if s.Image().Disabled(name) {
		if err := s.SetDisabled(ctx, nil, name, false); err != nil {
			return err
		}
	}
	return s.changeUser(ctx, nil, name, func(u *User, _ bool) (keep bool, err error) {
		u.Superuser = true
		differs := func(c Credential) bool { return !c.matches(password) }
		if len(u.Credentials) < len(mechanisms) || slices.ContainsFunc(u.Credentials, differs) {
			u.Credentials, err = credentialsFor(password)
		}
		return true, err
	})
}

// AlterCredentials changes the verifiers of one user atomically. As in Kafka, the first
// credential creates the user, and removing the last one deletes it but keeps its ACLs.
//
// A password from CreateUser or UpdateUser is one password for all mechanisms, so setting any
// credential replaces all of it. Credentials that were set here stay separate.
func (s *Service) AlterCredentials(ctx context.Context, by *Identity, name string, set []Credential, remove []Mechanism) error {
	return s.changeUser(ctx, by, name, func(u *User, _ bool) (keep bool, err error) {
		for _, m := range remove {
			if _, ok := u.credential(m); !ok {
				return false, fmt.Errorf("%w: %s credential of user %q", ErrNotFound, m, name)
			}
			u.dropCredential(m)
		}
		if name == AnonymousUser {
			return false, errAnonymousPassword
		}
		for _, c := range set {
			c.fromClient = true
			u.dropCredential(c.Mechanism)
			u.Credentials = slices.DeleteFunc(u.Credentials, Credential.derivedByBroker)
			u.Credentials = append(u.Credentials, c)
		}
		return len(u.Credentials) > 0, nil
	})
}

var errAnonymousPassword = fmt.Errorf("%w: %s stands for clients that do not log in, and cannot have a password", ErrBadCredential, AnonymousUser)

var errAnonymousSuperuser = fmt.Errorf("%w: a superuser has a password, so %s cannot be one: give it ACLs instead, as with `queen acl allow %[2]s admin 'topic:*'`",
	ErrUnsafeChange, AnonymousUser)

var errUserName = fmt.Errorf("%w: a user name must be %s, and not *", ErrBadCredential, nameRule)

// changeUser lets edit modify a copy of the user, and then stores or deletes it.
func (s *Service) changeUser(ctx context.Context, by *Identity, name string, edit func(u *User, exists bool) (keep bool, err error)) error {
	if !validUserName(name) {
		return errUserName
	}
	return s.change(ctx, by, func(m *Image) (change store.AccessChange, err error) {
		before, exists := m.users[name]
		after := User{name, before.Superuser, before.Credentials}
		keep, err := edit(&after, exists)
		switch {
		case err != nil:
			return change, err
		case name == AnonymousUser && len(after.Credentials) > 0:
			return change, errAnonymousPassword
		case name == AnonymousUser && keep && after.Superuser && m.loginRequired:
			return change, errAnonymousSuperuser
		case name != AnonymousUser && keep == exists && before.Superuser == after.Superuser && sameCredentials(before, after):
			return change, nil // the stored flag of ANONYMOUS may differ from the image's
		case !exists && len(m.users) >= UsersMax:
			return change, invalid("a cluster holds at most %d users: use tokens or certificates", UsersMax)
		case before.Superuser && (!keep || !after.Superuser):
			err = checkDemotion(m, name)
		}
		change.DeleteUsers = []string{name}
		if keep {
			change.InsertUsers = []store.UserRow{after.row()}
			change.EnableUsers = slices.DeleteFunc(m.refusedSpellings(name), func(n string) bool { return !m.isRemoved(n) })
		}
		return change, err
	})
}

func validUserName(name string) bool { return validName(name) && name != Wildcard }

func sameCredentials(a, b User) bool {
	return slices.EqualFunc(a.Credentials, b.Credentials, func(x, y Credential) bool { return x.id == y.id })
}

// checkDemotion decides whether name may stop being a superuser.
func checkDemotion(m *Image, name string) error {
	remains := func(u User) bool { return u.Superuser && u.Name != name && !m.disabled[u.Name] }
	if !slices.ContainsFunc(m.Users(), remains) {
		return fmt.Errorf("%w: %q is the last superuser: first add another with `queen user add NAME --superuser`", ErrUnsafeChange, name)
	}
	return nil
}

func (u User) row() store.UserRow {
	row := store.UserRow{Name: u.Name, Superuser: u.Superuser}
	for _, c := range u.Credentials {
		row.Credentials = append(row.Credentials, store.CredentialRow{
			Mechanism: int8(c.Mechanism), Salt: c.salt, Iterations: c.Iterations, StoredKey: c.storedKey, ServerKey: c.serverKey,
			FromClient: c.fromClient,
		})
	}
	return row
}

func userFromRow(row store.UserRow, secret []byte) User {
	u := User{Name: row.Name, Superuser: row.Superuser}
	for _, c := range row.Credentials {
		u.Credentials = append(u.Credentials, Credential{
			Mechanism: Mechanism(c.Mechanism), Iterations: c.Iterations, salt: c.Salt, storedKey: c.StoredKey, serverKey: c.ServerKey,
			fromClient: c.FromClient,
			id:         hex.EncodeToString(mac(sha256.New, secret, "credential"+string(c.StoredKey))[:16]),
		})
	}
	slices.SortFunc(u.Credentials, func(a, b Credential) int { return cmp.Compare(a.Mechanism, b.Mechanism) })
	return u
}
