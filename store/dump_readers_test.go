//go:build release

package store_test

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestAFirstInstallationSparesTheApplicationsDump(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t, "fsync=off")
	admin := poolIn(t, s.URL, "public")
	exec(t, admin, `CREATE ROLE queen LOGIN; GRANT CREATE ON DATABASE postgres TO queen; CREATE ROLE shop LOGIN;
		CREATE TABLE orders (id serial); ALTER TABLE orders OWNER TO shop`)
	cfg := store.Config{URL: s.URL + " user=queen", UnsafeDatabase: true}
	refused := func(schema string) (grant string) {
		t.Helper()
		cfg.Schema = schema
		text := fmt.Sprint(store.Migrate(t.Context(), cfg))
		if !strings.Contains(text, `would make pg_dump fail for the roles ["shop"]`) || !strings.Contains(text, "--dumps-exclude-queen") {
			t.Fatalf("Migrate: %s", text)
		}
		s.Run(t, nil, "pg_dump", "--username=shop")
		_, grant, _ = strings.Cut(text, "password hashes: ")
		return grant
	}
	migrates := func(what string) {
		t.Helper()
		if err := store.Migrate(t.Context(), cfg); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}

	exec(t, admin, refused("granted"))
	migrates("after the grants")
	refused("excluded")
	cfg.DumpsExcludeQueen = true
	migrates("with the flag")
	cfg.DumpsExcludeQueen = false
	migrates("a later start")
	s.Run(t, nil, "pg_dump", "--username=shop", "--exclude-schema=excluded")
	if query[bool](t, admin, `SELECT has_table_privilege('shop', 'excluded.log_segments', 'SELECT')`) {
		t.Error("the application may read the messages")
	}
}
