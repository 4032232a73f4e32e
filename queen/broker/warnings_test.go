package broker

import (
	"errors"
	"strings"
	"testing"

	"queenmq/queen/access"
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

//tier:gate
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

//tier:gate
func TestLoginsThatAnOlderReleaseKeepsWorkingAreLogged(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	db, exec := openStore(t, cfg)
	b := start(t, cfg)
	for _, name := range []string{"ann", "bob"} {
		check(t, b.access.CreateUser(t.Context(), nil, name, "secret", false))
	}
	exec(`UPDATE scram_credentials SET salt = 'salt of a Java client' WHERE user_name = 'bob' AND mechanism = 1`)
	check(t, b.access.SetDisabled(t.Context(), nil, "leaver", true))
	brokers, err := db.LiveBrokers(t.Context())
	check(t, err)
	got := userWarnings(b.access.Image(), append(brokers, store.BrokerRow{ID: 7, Functions: []string{"access_change_1"}}))
	if len(got) != 2 || !strings.HasSuffix(got[0].problem, `["bob"]`) || !strings.Contains(got[1].problem, "broker 7") {
		t.Errorf("got %+v", got)
	}

	exec(`INSERT INTO brokers SELECT (jsonb_populate_record(b, jsonb_build_object(
	          'id', 7, 'instance', gen_random_uuid(), 'functions', array_remove(functions, 'access_change_2')))).* FROM brokers b`)
	if err := b.access.SetDisabled(t.Context(), nil, "ann", true); !errors.Is(err, access.ErrUnsafeChange) {
		t.Errorf("disabling a user beside an older broker: %v", err)
	}
}

//tier:gate
func TestADisabledSuperuserCannotLogInToANewBroker(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	b := start(t, cfg)
	check(t, b.access.CreateUser(t.Context(), nil, "root", "secret", true))
	check(t, b.access.SetDisabled(t.Context(), access.Anonymous("::1"), "root", true))
	cfg.KafkaAddr, cfg.HTTPAddr = "sasl_plaintext://"+anyPort, "http://"+anyPort
	wantStartError(t, cfg, "no superuser could log in")
}

//tier:gate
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
