package access_test

import (
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

func TestASuperusersPasswordEndsTheAnonymousSuperuser(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), accesstest.Open(t, access.Config{DB: storetest.Isolated(t)})
	anonymous := access.Anonymous(host)
	must(t, s.CreateUser(ctx, anonymous, "ann", "secret", false))
	wantEqual(t, s.Image().Superuser(anonymous), true)

	must(t, s.UpdateUser(ctx, anonymous, "ann", nil, new(true)))
	wantEqual(t, s.Checker(ctx, anonymous).HasAnyAccess(), false)
	wantError(t, s.Checker(ctx, anonymous).Require(access.Read, orders), access.ErrDenied)

	// Nothing makes it a superuser again, or lets it add one.
	wantError(t, s.UpdateUser(ctx, nil, access.AnonymousUser, nil, new(true)), access.ErrUnsafeChange)
	wantError(t, s.DeleteUser(ctx, anonymous, "ann"), access.ErrUnsafeChange)
	must(t, s.DeleteUser(ctx, nil, access.AnonymousUser))
	wantError(t, s.CreateUser(ctx, nil, access.AnonymousUser, "", true), access.ErrUnsafeChange)
	must(t, s.CreateUser(ctx, nil, access.AnonymousUser, "", false))
	must(t, s.CreateACLs(ctx, nil, []access.ACL{
		accesstest.Allow(access.AnonymousUser, access.Read, orders), accesstest.Allow(access.Wildcard, access.All, access.Cluster()),
	}))
	wantEqual(t, s.Checker(ctx, anonymous).HasAnyAccess(), true)
	must(t, s.Checker(ctx, anonymous).Require(access.Read, orders))
	wantError(t, s.Checker(ctx, anonymous).Require(access.Alter, access.Cluster()), access.ErrDenied)
}
