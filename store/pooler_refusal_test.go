//go:build long

package store_test

import (
	"errors"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

// behindLimitedPooler returns the configuration of db with a session pooler that refuses all logins beyond maxClients.
func behindLimitedPooler(t *testing.T, db *store.DB, maxClients int64, code, message string) store.Config {
	t.Helper()
	cfg := db.Config()
	p, url := startPooler(t, cfg.URL, perSession)
	p.maxClients = maxClients
	p.refusal.Store(&pgproto3.ErrorResponse{Severity: "FATAL", Code: code, Message: message})
	cfg.URL, cfg.WriteConns = url+" dbname="+cfg.Schema, 20
	return cfg
}

func TestCallsWaitWhileAPoolerIsFull(t *testing.T) {
	t.Parallel()
	for code, message := range map[string]string{
		"53300": "sorry, too many clients already",
		"08P01": "no more connections allowed (max_client_conn)",
		"XX000": "MaxClientsInSessionMode: max clients reached",
		"58000": "could not get connection from the pool",
	} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			direct := storetest.Isolated(t)
			p := partitions(t, direct, "q", 1)
			db := storetest.OpenConfig(t, behindLimitedPooler(t, direct, 6, code, message))
			var wg sync.WaitGroup
			defer wg.Wait()
			defer holdTable(t, storetest.Pool(t, direct), "cursors")()
			for range 20 {
				wg.Go(func() {
					if err := commit(t.Context(), db, p[0], 1); err != nil {
						t.Error(err)
					}
				})
			}
			poll.Until(t, "the pooler has refused a connection", func() bool { return db.PoolSize().Refusals > 0 || t.Failed() })
		})
	}
}

func TestOpenIsRetriedOnlyIfThePoolerMayAdmitItLater(t *testing.T) {
	t.Parallel()
	direct := storetest.Isolated(t)
	for message, retry := range map[string]bool{
		"Max client connections reached":            true,
		"Tenant or user not found":                  false,
		"(ENOTFOUND) tenant/user app.abc not found": false,
	} {
		_, err := store.Open(t.Context(), behindLimitedPooler(t, direct, 0, "XX000", message))
		if err == nil || errors.Is(err, store.ErrUnavailable) != retry {
			t.Errorf("%s: got %v, want ErrUnavailable to be %v", message, err, retry)
		}
	}
}
