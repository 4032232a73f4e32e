//go:build release

package store_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTheManualMendsAStoppedSubscriber(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../docs/postgresql.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "### Mend a stopped subscriber")
	limit := regexp.MustCompile(`BEGIN; DROP PUBLICATION .* COMMIT;`).FindString(string(manual))
	publisher, subscriber := storetest.NewServer(t, "wal_level=logical"), storetest.NewServer(t, "wal_retrieve_retry_interval=200ms", "max_logical_replication_workers=6")
	// run runs the manual's line with a program, which works in its server's directory.
	run := func(program string) {
		t.Helper()
		args := regexp.MustCompile(`(?:[^ '"]|'[^']*'|"[^"]*")+`).FindAllString(regexp.MustCompile(`(?m)^   `+program+` .*`).FindString(section), -1)
		for i := range args {
			args[i] = strings.NewReplacer(`"$QUEEN_DATABASE_URL"`, publisher.URL, `"$SUBSCRIBER_URL"`, subscriber.URL, "'", "").Replace(args[i])
		}
		subscriber.Run(t, nil, program, args[1:]...)
	}
	shop, replica := poolIn(t, publisher.URL, "queen"), poolIn(t, subscriber.URL, "queen")
	const customers = `CREATE TABLE public.customers (id serial PRIMARY KEY)`
	exec(t, shop, customers+`; CREATE PUBLICATION shop FOR ALL TABLES`)
	exec(t, replica, customers)
	exec(t, replica, `CREATE SUBSCRIPTION shop CONNECTION '`+publisher.URL+`' PUBLICATION shop`)
	caughtUp := func() {
		t.Helper()
		n := query[int](t, shop, `INSERT INTO public.customers DEFAULT VALUES RETURNING id`)
		poll.Until(t, "the subscriber has all customers", func() bool {
			return query[bool](t, replica, `SELECT count(*) = $1 AND NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srsubstate <> 'r') FROM public.customers`, n)
		})
	}
	mendAfter := func(message string) {
		t.Helper()
		exec(t, shop, `INSERT INTO public.customers DEFAULT VALUES`)
		poll.Until(t, "the subscriber stops", func() bool {
			log, _ := os.ReadFile(filepath.Join(subscriber.Dir, "log"))
			return strings.Contains(string(log), message)
		})
		run("pg_dump")
		run("psql")
		caughtUp()
	}
	caughtUp()

	cfg := store.Config{URL: publisher.URL, Schema: "queen", AllowPublications: true}
	migrateToVersion(t, cfg, shop, 69)
	mendAfter(`"queen.schema_version" does not exist`)
	exec(t, replica, `ALTER SUBSCRIPTION shop REFRESH PUBLICATION`)
	caughtUp()
	if n := query[int](t, replica, `SELECT count(*) FROM group_slots`); n != 64 {
		t.Errorf("the subscriber has %d of Queen's slots", n)
	}

	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	partitions(t, storetest.OpenConfig(t, cfg), "q", 1)
	mendAfter("missing replicated column")
	exec(t, shop, limit)
	caughtUp()
	exec(t, replica, `DROP SCHEMA queen CASCADE`)
	exec(t, shop, `SELECT push('q', '1')`)
	caughtUp()
}

// A move by logical replication starts from the same dump as a test database does.
func TestTablesThatAwaitASubscriptionAreNotInitialized(t *testing.T) {
	t.Parallel()
	source := storetest.NewServer(t, "wal_level=logical")
	pool := storetest.Pool(t, storetest.OpenConfig(t, source.Config(t, func(c *store.Config) { c.Schema = "queen" })))
	cfg, target := loadDump(t, storetest.NewServer(t), "moved", source.Run(t, nil, "pg_dump", "--schema-only"))
	exec(t, pool, `CREATE PUBLICATION move FOR ALL TABLES`)
	exec(t, target, `CREATE SUBSCRIPTION move CONNECTION '`+source.URL+`' PUBLICATION move WITH (enabled = false)`)
	if err := store.Migrate(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), "a subscription has yet to fill") {
		t.Errorf("Migrate: %v", err)
	}
}
