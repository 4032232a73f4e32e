//go:build long

package storage_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// slowBroker is a broker that can hold back one response from PostgreSQL.
type slowBroker struct {
	*enginetest.Broker
	next atomic.Pointer[delay]
}

// delay runs meanwhile before the broker gets the response to a request that contains marker.
type delay struct {
	marker    []byte
	meanwhile func()
}

// openSlow should start the last broker of a test. A sole broker is cut off if another starts while its heartbeat is overdue.
func openSlow(t *testing.T, db *store.DB) *slowBroker {
	e := &slowBroker{}
	e.Broker = enginetest.Open(t, storetest.Intercept(t, db, func(request []byte) bool {
		if d := e.next.Load(); d != nil && bytes.Contains(request, d.marker) && e.next.CompareAndSwap(d, nil) {
			d.meanwhile()
		}
		return true
	}), noRefresh)
	return e
}

func setNamespace(t *testing.T, e *enginetest.Broker, namespace string) {
	if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{Merge: true, Namespace: &namespace}); err != nil {
		t.Error(err)
	}
}

func wantNamespace(t *testing.T, e *enginetest.Broker, want string) {
	t.Helper()
	if got := enginetest.LookUpQueue(t, e, "q").Queue.Options.Namespace; got != want {
		t.Errorf("namespace %q, want %q", got, want)
	}
}

// The catalog follows another broker's change while an older row is in transit. No later refresh
// returns to that change.
func TestASlowWriteDoesNotBringOldOptionsBack(t *testing.T) {
	t.Parallel()
	const marker = "slow-call"
	for name, write := range map[string]func(*testing.T, *enginetest.Broker){
		"configure": func(t *testing.T, e *enginetest.Broker) {
			enginetest.PushOne(t, e, "q", "a")
			setNamespace(t, e, marker)
		},
		"first-push": func(t *testing.T, e *enginetest.Broker) { enginetest.PushTo(t, e, "q", marker, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			other, e := enginetest.Open(t, db, noRefresh), openSlow(t, db)
			refresh := func() {
				if err := e.Catalog.Refresh(t.Context()); err != nil {
					t.Error(err)
				}
			}
			e.next.Store(&delay{[]byte(marker), func() { setNamespace(t, other, "newer"); refresh() }})
			write(t, e.Broker)
			refresh()
			wantNamespace(t, e.Broker, "newer")
		})
	}
}

func TestASlowReadDoesNotHideTheBrokersOwnChange(t *testing.T) {
	t.Parallel()
	e := openSlow(t, storetest.Isolated(t))
	enginetest.PushOne(t, e.Broker, "q", "a")
	q := e.Catalog.Cached(queentype.QueueRef{Name: "q"})
	configured := make(chan struct{})
	e.next.Store(&delay{q.Topic[:], func() {
		go func() { defer close(configured); setNamespace(t, e.Broker, "newer") }()
		select {
		case <-configured:
		case <-time.After(500 * time.Millisecond): // the change may wait for the read
		}
	}})
	if err := e.Catalog.Reload(t.Context(), q); err != nil || e.next.Load() != nil {
		t.Fatalf("the read was not delayed, or failed: %v", err)
	}
	<-configured
	wantNamespace(t, e.Broker, "newer")
}

// loseCommits runs sql, which undoes commits as a failover would, and waits until the broker has
// seen the new database epoch.
func loseCommits(t *testing.T, db *store.DB, e *enginetest.Broker, sql string) {
	if _, err := storetest.Pool(t, db).Exec(t.Context(), sql+`; UPDATE cluster SET timeline = 0`); err != nil {
		t.Error(err)
		return
	}
	for before := e.DB.Incarnation().Epoch; e.DB.Incarnation().Epoch == before; {
		// Only a new connection reads the epoch. The catalog's queries replace the closed ones.
		enginetest.Query[int](t, db, `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
			WHERE datname = current_database() AND query LIKE '%catalog_version%' AND pid <> pg_backend_pid()`)
		_, _ = e.DB.CatalogVersion(t.Context())
	}
}

// After lost commits, a new change has a lower version than the cached row.
func TestTheBrokersOwnChangeAppliesRightAfterAFailover(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, storetest.Open(t, db), noRefresh)
	enginetest.PushOne(t, e, "q", "a")
	for range 3 {
		setNamespace(t, e, "lost")
	}
	loseCommits(t, db, e, `UPDATE queues SET namespace = '', version = version - 3; UPDATE cluster SET catalog_version = catalog_version - 3`)
	setNamespace(t, e, "newer")
	wantNamespace(t, e, "newer")
}

// The version of a lost row is higher than the versions of the changes that follow the failover.
func TestASlowResponseFromBeforeAFailoverDoesNotHideLaterChanges(t *testing.T) {
	t.Parallel()
	const marker = "slow-call"
	for name, write := range map[string]func(*testing.T, *enginetest.Broker){
		"configure": func(t *testing.T, e *enginetest.Broker) { setNamespace(t, e, marker) },
		"new-partition": func(t *testing.T, e *enginetest.Broker) {
			if _, err := e.Catalog.EnsurePartition(t.Context(), "q", marker); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			other, e := enginetest.Open(t, storetest.Open(t, db), noRefresh), openSlow(t, db)
			refresh := func() {
				if err := e.Catalog.Refresh(t.Context()); err != nil {
					t.Error(err)
				}
			}
			enginetest.PushOne(t, e.Broker, "q", "a")
			for range 3 {
				setNamespace(t, other, "lost")
			}
			e.next.Store(&delay{[]byte(marker), func() {
				loseCommits(t, db, e.Broker, `UPDATE queues SET namespace = '', version = version - 4; UPDATE cluster SET catalog_version = catalog_version - 4`)
				refresh()
			}})
			write(t, e.Broker)
			if e.next.Load() != nil {
				t.Fatal("no response was delayed")
			}
			setNamespace(t, other, "newer")
			refresh()
			wantNamespace(t, e.Broker, "newer")
		})
	}
}

func TestAPartitionThatAFailoverLostIsCreatedAgain(t *testing.T) {
	t.Parallel()
	const name = "slow-call"
	db := storetest.Isolated(t)
	e := openSlow(t, db)
	enginetest.PushOne(t, e.Broker, "q", "a")
	e.next.Store(&delay{[]byte(name), func() {
		loseCommits(t, db, e.Broker, `DELETE FROM log_partitions WHERE name = '`+name+`'; UPDATE queues SET partitions = 1`)
	}})
	p, err := e.Catalog.EnsurePartition(t.Context(), "q", name)
	if err != nil || e.next.Load() != nil {
		t.Fatalf("the response was not delayed, or the call failed: %v", err)
	}
	if stored := enginetest.Query[int64](t, db, `SELECT COALESCE(max(id), 0) FROM log_partitions WHERE name = $1`, name); p.ID != stored {
		t.Errorf("partition %d is cached, but %d is stored", p.ID, stored)
	}
}
