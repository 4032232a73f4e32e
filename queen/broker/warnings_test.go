//go:build long

package broker

import (
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

// openStore returns another connection to a broker's schema, and a function that runs SQL there.
func openStore(t *testing.T, cfg Config) (*store.DB, func(sql string)) {
	t.Helper()
	db := storetest.OpenConfig(t, store.Config{URL: cfg.DatabaseURL, Schema: cfg.DatabaseSchema})
	pool := storetest.Pool(t, db)
	return db, func(sql string) {
		t.Helper()
		_, err := pool.Exec(t.Context(), sql)
		check(t, err)
	}
}

func TestEachPublicationIsLoggedOnce(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	log := captureLog(&cfg)
	db, exec := openStore(t, cfg)
	exec(`CREATE PUBLICATION early FOR ALL TABLES`)
	b := start(t, cfg)
	if !strings.Contains(log.String(), `DROP PUBLICATION \"early\"`) {
		t.Errorf("no warning at startup:\n%s", log)
	}
	push(t, b, "a")
	logged := b.logWarnings(t.Context(), db, nil)
	before := len(log.String())
	exec(`CREATE PUBLICATION late FOR TABLE log_segments`)
	b.logWarnings(t.Context(), db, logged)
	if got := log.String()[before:]; !strings.Contains(got, `publication \"late\" covers 1 of`) || strings.Contains(got, "early") {
		t.Errorf("want a warning about only the new publication:\n%s", got)
	}
}

func TestAKafkaListenerThatNobodyCanUseIsLogged(t *testing.T) {
	t.Parallel()
	b := start(t, testConfig(t))
	if got := b.lockedListenerWarnings(); got != nil {
		t.Errorf("without a password: %v", got)
	}
	check(t, b.access.CreateUser(t.Context(), nil, "admin", "secret", true))
	if got := b.lockedListenerWarnings(); len(got) != 1 || !strings.Contains(got[0].fix, "sasl_plaintext://") {
		t.Errorf("with a password: %v", got)
	}
}

func TestPasswordsThatAnOlderReleaseLeftWorkingAreLogged(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	_, exec := openStore(t, cfg)
	b := start(t, cfg)
	for _, name := range []string{"ann", "bob"} {
		check(t, b.access.CreateUser(t.Context(), nil, name, "secret", false))
	}
	exec(`UPDATE scram_credentials SET salt = 'salt of a Java client' WHERE user_name = 'bob' AND mechanism = 1`)
	exec(`UPDATE access_state SET version = gen_random_uuid()`)      // as every broker's change does
	check(t, b.access.SetDisabled(t.Context(), nil, "leaver", true)) // a change first loads the newer version
	if got := userWarnings(b.access.Image()); len(got) != 1 || !strings.HasSuffix(got[0].problem, `["bob"]`) {
		t.Errorf("got %+v", got)
	}
}
