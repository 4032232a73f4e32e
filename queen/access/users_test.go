package access_test

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store"
	"queenmq/store/storetest"
)

// setCredential does what kafka-configs does. Its salt has the length of the broker's own.
func setCredential(t *testing.T, s *access.Service, user string, m access.Mechanism, password string) {
	t.Helper()
	hash, salt := sha256.New, make([]byte, 32)
	if m == access.SCRAMSHA512 {
		hash = sha512.New
	}
	salted, err := pbkdf2.Key(hash, password, salt, access.IterationsMin, hash().Size())
	must(t, err)
	c, err := access.NewCredential(m, access.IterationsMin, salt, salted)
	must(t, err)
	must(t, s.AlterCredentials(t.Context(), nil, user, []access.Credential{c}, nil))
}

func TestANewCredentialReplacesTheWholePassword(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), accesstest.Open(t, access.Config{DB: storetest.Isolated(t)})
	working := func() (passwords []string) {
		for _, password := range []string{"old", "first", "second", "third"} {
			if _, err := s.LoginPassword(ctx, host, "ann", password); err == nil {
				passwords = append(passwords, password)
			}
		}
		return passwords
	}
	must(t, s.CreateUser(ctx, nil, "ann", "old", false))
	session, err := s.LoginPassword(ctx, host, "ann", "old")
	must(t, err)
	setCredential(t, s, "ann", access.SCRAMSHA512, "first")
	wantEqual(t, working(), []string{"first"})
	wantEqual(t, s.Image().Valid(session), false)

	// Credentials that a Kafka client set stay separate, also after the user is rewritten.
	setCredential(t, s, "ann", access.SCRAMSHA256, "second")
	must(t, s.UpdateUser(ctx, nil, "ann", nil, new(true)))
	wantEqual(t, working(), []string{"first", "second"})
	setCredential(t, s, "ann", access.SCRAMSHA512, "third")
	wantEqual(t, working(), []string{"second", "third"})
}

func TestADisabledUserLosesEveryKindOfLogin(t *testing.T) {
	t.Parallel()
	ctx, db, issuer, ca := t.Context(), storetest.Isolated(t), accesstest.NewIssuer(t), accesstest.NewCA(t)
	s := accesstest.Open(t, access.Config{DB: db, VerifyToken: issuer.Verifier(t).Verify, AllowIfNoACL: true, PollEvery: time.Hour})
	other := accesstest.Open(t, access.Config{DB: db})
	chain := func(c tls.Certificate) [][]*x509.Certificate {
		leaf, err := x509.ParseCertificate(c.Certificate[0])
		must(t, err)
		chains, err := leaf.Verify(x509.VerifyOptions{Roots: ca.Pool, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		must(t, err)
		return chains
	}
	logIn := func(name string, want error) (ids []*access.Identity) {
		t.Helper()
		add := func(id *access.Identity, err error) {
			t.Helper()
			wantError(t, err, want)
			ids = append(ids, id)
		}
		add(s.LoginPassword(ctx, host, name, "secret"))
		add(s.LoginToken(ctx, host, issuer.Token(t, name, nil)))
		add(s.LoginCertificate(ctx, host, chain(ca.Issue(t, name).TLS)))
		return ids
	}
	wantAccess := func(ids []*access.Identity, want error) {
		t.Helper()
		for _, id := range ids {
			wantError(t, s.Checker(ctx, id).Require(access.Read, orders), want)
		}
	}
	must(t, s.CreateUser(ctx, nil, "leaver", "secret", false))
	must(t, s.CreateUser(ctx, nil, "ann", "secret", false))
	leaver, ann := logIn("leaver", nil), logIn("ann", nil)

	must(t, s.SetDisabled(ctx, nil, "leaver", true))
	wantAccess(leaver, access.ErrRevoked)
	wantAccess(ann, nil)
	logIn("leaver", access.ErrLoginFailed)

	must(t, other.SetDisabled(ctx, nil, "leaver", false))
	returned := logIn("leaver", nil)
	wantAccess(returned, nil)
	wantAccess(leaver, access.ErrRevoked)

	// Sessions also end at a broker that never sees the user disabled.
	must(t, other.SetDisabled(ctx, nil, "leaver", true))
	must(t, other.SetDisabled(ctx, nil, "leaver", false))
	must(t, s.Refresh(ctx))
	wantAccess(returned, access.ErrRevoked)
	leaver = logIn("leaver", nil)
	wantAccess(leaver, nil)

	must(t, other.DeleteUser(ctx, nil, "leaver"))
	must(t, s.Refresh(ctx))
	wantAccess(leaver, access.ErrRevoked)
	logIn("leaver", access.ErrLoginFailed)
	must(t, s.CreateUser(ctx, nil, "leaver", "secret", false))
	wantAccess(logIn("leaver", nil), nil)
	wantAccess(leaver, access.ErrRevoked)

	// Every way to store a user adds it again.
	must(t, s.DeleteUser(ctx, nil, "leaver"))
	must(t, s.EnsureSuperuser(ctx, "leaver", "secret"))
	logIn("leaver", nil)
}

func TestDisablingKeepsASuperuser(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), accesstest.Open(t, access.Config{DB: storetest.Isolated(t)})
	must(t, s.EnsureSuperuser(ctx, "admin", "secret"))
	must(t, s.CreateUser(ctx, nil, "root", "secret", true))
	must(t, s.SetDisabled(ctx, nil, "admin", true))
	wantError(t, s.SetDisabled(ctx, nil, "root", true), access.ErrUnsafeChange)
	wantError(t, s.DeleteUser(ctx, nil, "root"), access.ErrUnsafeChange)
	must(t, s.EnsureSuperuser(ctx, "admin", "secret"))
	_, err := s.LoginPassword(ctx, host, "admin", "secret")
	must(t, err)
}

func TestARetriedDisableDoesNotUndoALaterEnable(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	s := accesstest.Open(t, access.Config{DB: db})
	rows, _, err := db.ReadAccess(ctx, uuid.Nil)
	must(t, err)
	call := uuid.New()
	for _, want := range [][]string{{"ann"}, nil} {
		applied, err := db.ChangeAccess(ctx, call, rows.Version, store.AccessChange{DisableUsers: []string{"ann"}})
		must(t, err)
		wantEqual(t, applied, true)
		rows, _, err := db.ReadAccess(ctx, uuid.Nil)
		must(t, err)
		wantEqual(t, rows.Disabled, want)
		must(t, s.SetDisabled(ctx, nil, "ann", false))
	}
}

func TestADisabledNameIsGivenWithoutMistakes(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), accesstest.Open(t, access.Config{DB: storetest.Isolated(t)})
	for _, name := range []string{"User:ann", "Role:support", access.AnonymousUser} {
		if s.SetDisabled(ctx, nil, name, true) == nil {
			t.Errorf("%s was disabled", name)
		}
	}
	const name, formerName = "UID=ann", "0.9.2342.19200300.100.1.1=#1303616e6e"
	must(t, s.SetDisabled(ctx, nil, formerName, true))
	wantEqual(t, s.Image().Decide(s.Image().Impersonate(name, nil, host), access.Read, orders), access.Decision{Disabled: true})
	must(t, s.SetDisabled(ctx, nil, name, false))
	wantEqual(t, len(s.Image().DisabledUsers()), 0)
}

func TestRemovingAUserRemovesItsACLsUnlessThatOpensAResource(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), accesstest.Open(t, access.Config{DB: storetest.Isolated(t), AllowIfNoACL: true})
	must(t, s.CreateUser(ctx, nil, "ann", "secret", false))
	must(t, s.CreateACLs(ctx, nil, []access.ACL{accesstest.Allow("ann", access.Read, orders), accesstest.Allow("ann", access.Write, orders)}))
	wantError(t, s.DeleteUser(ctx, nil, "ann"), access.ErrUnsafeChange)
	other := []access.ACL{accesstest.Allow("anna", access.Read, orders)}
	must(t, s.CreateACLs(ctx, nil, other))
	must(t, s.DeleteUser(ctx, nil, "ann"))
	wantEqual(t, s.Image().ACLs(access.AnyACL()), other)
}
