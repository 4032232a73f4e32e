//go:build long

package write_test

import (
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestBrokerListensOnceTheOutboxIsUsedAndMutesItUnderLoad(t *testing.T) {
	t.Parallel()
	cfg := storetest.IsolatedConfig(t)
	cfg.MaxConns = store.DefaultConns
	a := openOutbox(t, storetest.OpenConfig(t, cfg))
	const (
		listener = `pg_stat_activity WHERE datname = current_database() AND query ~ '^-- name: outbox_(listen|mute|unmute)'`
		muted    = `pg_locks WHERE locktype = 'advisory' AND classid = 'outbox_pending'::regclass AND objid = 2 AND mode = 'ExclusiveLock'
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`
	)
	pushed := 0
	push := func(n int) {
		a.Exec(`SELECT push('q', '1') FROM generate_series(1, $1::integer)`, n)
		pushed += n
	}
	push(1)
	poll.Until(t, "the broker listens", func() bool { return a.Count(listener) == 1 })
	poll.Until(t, "the broker turns the notifications off", func() bool {
		push(100)
		return a.Count(muted) == 1
	})
	poll.Until(t, "it turns them on again", func() bool { return a.Count(muted) == 0 })

	a.Want(a.Count(`(SELECT pg_terminate_backend(pid) AS ended FROM `+listener+`) t WHERE ended`), 1)
	push(1)
	a.Want(len(a.messages("q", "Default")), pushed)
}
