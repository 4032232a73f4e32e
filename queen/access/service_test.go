package access_test

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

const host = "192.0.2.1"

var orders = access.Topic("orders")

func wantError(t testing.TB, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	wantError(t, err, nil)
}

func wantEqual[T any](t testing.TB, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

func TestChangesReachOtherBrokers(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	polling := accesstest.Open(t, access.Config{DB: db})
	idle := accesstest.Open(t, access.Config{DB: db, PollEvery: time.Hour})

	// A grant needs no poll.
	must(t, polling.CreateUser(ctx, nil, "ann", "secret", false))
	ann, err := idle.LoginPassword(ctx, host, "ann", "secret")
	must(t, err)
	wantError(t, idle.Checker(ctx, ann).Require(access.Read, orders), access.ErrDenied)
	acl := accesstest.Allow("ann", access.Read, orders)
	must(t, polling.CreateACLs(ctx, nil, []access.ACL{acl, acl}))
	must(t, idle.Checker(ctx, ann).Require(access.Read, orders))
	must(t, idle.CreateACLs(ctx, nil, []access.ACL{acl}))

	// A revocation ends a wait.
	waiting, stop := polling.Watch(ctx, func(*access.Image) error { return polling.Checker(ctx, ann).Require(access.Read, orders) })
	defer stop()
	deleted, err := idle.DeleteACLs(ctx, nil, []access.Filter{acl.Filter(), access.AnyACL()})
	must(t, err)
	wantEqual(t, deleted, [][]access.ACL{{acl}, {acl}})
	<-waiting.Done()
	wantError(t, context.Cause(waiting), access.ErrDenied)

	entity := access.QuotaEntity{User: access.QuotaName{Scope: access.ScopeDefault}}
	must(t, idle.AlterQuotas(ctx, nil, []access.QuotaChange{
		{Entity: entity, Key: access.ProducerByteRate, Value: 1}, {Entity: entity, Key: access.ConsumerByteRate, Value: 2},
	}))
	must(t, polling.AlterQuotas(ctx, nil, []access.QuotaChange{
		{Entity: entity, Key: access.ProducerByteRate, Value: 3}, {Entity: entity, Key: access.ConsumerByteRate, Remove: true},
	}))
	wantEqual(t, polling.Image().Quotas(), []access.Quota{{Entity: entity, Values: map[string]float64{access.ProducerByteRate: 3}}})
}

func TestLastSuperuserStays(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	a, b := accesstest.Open(t, access.Config{DB: db}), accesstest.Open(t, access.Config{DB: db})
	anonymous := access.Anonymous(host)
	wantEqual(t, a.Image().Superuser(anonymous), true)
	wantError(t, a.DeleteUser(ctx, anonymous, access.AnonymousUser), access.ErrUnsafeChange)
	must(t, a.EnsureSuperuser(ctx, "one", "secret"))
	must(t, a.DeleteUser(ctx, anonymous, access.AnonymousUser))
	wantError(t, a.Checker(ctx, anonymous).Require(access.Read, orders), access.ErrRevoked)
	wantError(t, a.UpdateUser(ctx, nil, "one", nil, new(false)), access.ErrUnsafeChange)
	wantError(t, a.AlterCredentials(ctx, nil, "one", nil, []access.Mechanism{access.SCRAMSHA256, access.SCRAMSHA512}), access.ErrUnsafeChange)

	for range 5 { // two brokers remove the last two at the same time
		must(t, errors.Join(a.EnsureSuperuser(ctx, "one", "secret"), b.EnsureSuperuser(ctx, "two", "secret"), a.Refresh(ctx)))
		var wg sync.WaitGroup
		var errA, errB error
		wg.Go(func() { errA = a.DeleteUser(ctx, nil, "one") })
		wg.Go(func() { errB = b.DeleteUser(ctx, nil, "two") })
		wg.Wait()
		wantError(t, errors.Join(errA, errB), access.ErrUnsafeChange)
		wantEqual(t, errA == nil || errB == nil, true)
	}
}
