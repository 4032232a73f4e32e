package write_test

import (
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// authorOf creates a user, and returns it as the author of timers.
func authorOf(t *testing.T, e enginetest.StoredLog, users *access.Service, name string) []byte {
	t.Helper()
	e.Must(users.CreateUser(t.Context(), nil, name, "secret", false))
	id, err := users.LoginPassword(t.Context(), "192.0.2.1", name, "secret")
	e.Must(err)
	return users.Checker(t.Context(), id).Author()
}

func TestATimerNeedsItsAuthorsRightsWhenItFires(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	e, users := enginetest.OpenStoredLog(t, db), accesstest.Open(t, access.Config{DB: db})
	e.StartTasks("timers")
	headers := []queentype.Header{{Key: "h", Value: []byte("v")}}
	op := queentype.TimerOp{Queue: "q", Key: "k", Payload: []byte("1"), Headers: headers, Author: authorOf(t, e, users, "ann")}
	retry := func() { storetest.NewClock(t, db).Advance(time.Hour) }
	waitsFor := func(reason string) {
		t.Helper()
		poll.Until(t, reason, func() bool { return e.Count("timers WHERE last_error LIKE '%User:ann "+reason+"%'") == 1 })
	}
	allow := func(op access.Operation) {
		e.Must(users.CreateACLs(ctx, nil, []access.ACL{accesstest.Allow("ann", op, access.Topic("q"))}))
		retry()
	}
	e.Must(enginetest.ErrorOf(e.Timers(ctx, []queentype.TimerOp{op})))
	waitsFor("needs the write permission")
	allow(access.Write)
	waitsFor("needs the create permission")
	e.Must(users.SetDisabled(ctx, nil, "ann", true))
	allow(access.Create)
	waitsFor("was removed or disabled")
	e.Want(e.Count("queues"), 0)

	e.Must(users.UpdateUser(ctx, nil, "ann", new("another"), nil), users.SetDisabled(ctx, nil, "ann", false))
	retry()
	got := enginetest.UntilStored(t, e.Broker, "q", queentype.DefaultPartition, 1)[0]
	e.Want(content(got.Key, got.Value, got.Headers), content(nil, []byte("1"), headers))
}

func TestDeclaringATimerAgainOnlyChangesItsAuthor(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, users := enginetest.OpenStoredLog(t, db), accesstest.Open(t, access.Config{DB: db})
	e.StartTasks("timers")
	ann, bob := authorOf(t, e, users, "ann"), authorOf(t, e, users, "bob")
	header := []queentype.Header{{Key: "h", Value: []byte("v")}}
	for _, c := range []struct {
		author  []byte
		headers []queentype.Header
		status  string
		stored  string
	}{
		{ann, nil, "scheduled", "ann"},
		{bob, nil, "unchanged", "bob"},
		{bob, header, "rescheduled", "bob"},
		{nil, header, "unchanged", "none"},
		{ann, header, "unchanged", "ann"},
		{ann, nil, "rescheduled", "ann"},
	} {
		results, err := e.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: "k", Payload: []byte("1"), Every: time.Hour, Headers: c.headers, Author: c.author}})
		e.Must(err)
		timer, _, err := e.Timer(t.Context(), "q", "k")
		e.Must(err)
		e.Want(results[0].Status, c.status)
		e.Want(timer.Headers, c.headers)
		e.Want(e.Count(`timers WHERE COALESCE(substring(encode(headers[cardinality(headers)], 'escape') FROM '"user":"(\w+)"'), 'none') = '`+c.stored+`'`), 1)
	}
}
