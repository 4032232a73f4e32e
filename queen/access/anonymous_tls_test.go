package access_test

import (
	"strings"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

func TestAnonymousTLSClientIsNeverAnAdministrator(t *testing.T) {
	t.Parallel()
	ctx, service := t.Context(), accesstest.Open(t, access.Config{DB: storetest.Isolated(t), AllowIfNoACL: true})
	id := access.AnonymousTLS(host)
	current, released := forwarded(t, id)
	wantEqual(t, current, id)
	wantEqual(t, service.Image().Allowed(id, access.Read, orders), true)
	wantEqual(t, service.Image().Allowed(id, access.Alter, access.Cluster()), false)

	must(t, service.CreateACLs(ctx, nil, []access.ACL{
		accesstest.Allow(access.AnonymousUser, access.Read, orders), accesstest.Allow(access.Wildcard, access.All, access.Cluster()),
	}))
	image := service.Image()
	wantEqual(t, image.Superuser(access.Anonymous(host)), true)
	for _, id := range []*access.Identity{id, released} {
		wantEqual(t, image.Allowed(id, access.Read, orders), true)
		wantEqual(t, image.Superuser(id) || image.Allowed(id, access.Write, orders), false)
	}
	err := service.Checker(ctx, id).Require(access.Alter, access.Cluster())
	wantError(t, err, access.ErrDenied)
	wantEqual(t, strings.Contains(err.Error(), "requires a login"), true)

	must(t, service.CreateUser(ctx, nil, "root", "secret", true))
	wantError(t, service.DeleteUser(ctx, id, "root"), access.ErrUnsafeChange)
	must(t, service.CreateACLs(ctx, nil, []access.ACL{accesstest.Allow("root", access.Read, orders)})) // keeps the topic closed
	must(t, service.DeleteUser(ctx, nil, access.AnonymousUser))
	wantEqual(t, service.Image().Valid(id), false)
}
