package access_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

// After each change, the broker must have the image that a new broker reads.
func TestOwnChangesAreNotReadBack(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	counted, received := storetest.CountReceived(t, db)
	s := accesstest.Open(t, access.Config{DB: counted, PollEvery: time.Hour})
	other := accesstest.Open(t, access.Config{DB: db, PollEvery: time.Hour})
	var many []access.ACL
	for i := range 300 {
		many = append(many, accesstest.Allow(fmt.Sprint("user", i), access.Read, orders))
	}
	must(t, other.CreateACLs(ctx, nil, many))
	must(t, s.CreateUser(ctx, nil, "first", "secret", false)) // reads the other broker's change
	all := received.Load()

	allow, deny := accesstest.Allow("ann", access.Write, orders), accesstest.Allow("ann", access.Write, orders)
	deny.Permission = access.Deny
	quota := func(key string, value float64) func() error {
		entity := access.QuotaEntity{User: access.QuotaName{Scope: access.ScopeDefault}}
		return func() error {
			return s.AlterQuotas(ctx, nil, []access.QuotaChange{{Entity: entity, Key: key, Value: value, Remove: value == 0}})
		}
	}
	describe := func(m *access.Image) []any {
		ann := m.Impersonate("ann", nil, host)
		return []any{m.Users(), m.ACLs(access.AnyACL()), m.Quotas(), m.Disabled("ann"), m.Decide(ann, access.Write, orders)}
	}
	for i, change := range []func() error{
		func() error { return s.CreateUser(ctx, nil, "ann", "secret", false) },
		func() error { return s.UpdateUser(ctx, nil, "ann", new("another"), nil) },
		func() error { return s.CreateACLs(ctx, nil, []access.ACL{allow, deny}) },
		func() error { _, err := s.DeleteACLs(ctx, nil, []access.Filter{deny.Filter()}); return err },
		func() error { return s.SetDisabled(ctx, nil, "ann", true) },
		func() error { return s.SetDisabled(ctx, nil, "ann", false) },
		quota(access.ProducerByteRate, 1),
		quota(access.ConsumerByteRate, 2),
		quota(access.ProducerByteRate, 3),
		quota(access.ProducerByteRate, 0),
		quota(access.ConsumerByteRate, 0),
		func() error { return s.UpdateUser(ctx, nil, "first", nil, new(true)) }, // demotes ANONYMOUS
		func() error { return s.DeleteUser(ctx, nil, "ann") },
	} {
		old := s.Image()
		was, before := fmt.Sprint(describe(old)), received.Load()
		must(t, change())
		if read := received.Load() - before; read > all/5 {
			t.Errorf("change %d read %d bytes; everything has %d", i, read, all)
		}
		must(t, other.Refresh(ctx))
		wantEqual(t, describe(s.Image()), describe(other.Image()))
		wantEqual(t, fmt.Sprint(describe(old)), was)
	}
}

func TestOwnChangeDoesNotHideALaterOne(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	other := accesstest.Open(t, access.Config{DB: db, PollEvery: time.Hour})
	// The other broker deletes the user before this one learns that it was stored.
	s := accesstest.Open(t, access.Config{PollEvery: time.Hour, DB: storetest.Intercept(t, db, func(request []byte) bool {
		if bytes.Contains(request, []byte("insert_users")) {
			_ = other.DeleteUser(ctx, nil, "ann") // the assertion below fails if this does
		}
		return true
	})})
	must(t, s.CreateUser(ctx, nil, "ann", "secret", false))
	_, exists := s.Image().User("ann")
	wantEqual(t, exists, false)
}
