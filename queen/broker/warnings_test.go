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

func TestRequestNamesADroppedTable(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	b := start(t, cfg)
	push(t, b, "a")
	_, exec := openStore(t, cfg)
	exec(`DROP TABLE subscriptions`)
	for _, want := range []string{"500 Internal", `"schema_damaged"`, `relation \"subscriptions\" does not exist; run queen doctor`} {
		wantBody(t, b.HTTPURL()+"/api/v1/pop/queue/orders?consumerGroup=g", want)
	}
}
