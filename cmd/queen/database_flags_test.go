//go:build release

package main

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/proxy"
	"queenmq/store/storetest"
)

func TestRoleThatOwnsOnlyOneSchema(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	listener := proxy.TCP(t, proxy.To("unix", server.Dir+"/.s.PGSQL.5432", proxy.Pipe)) // over TCP, clients try TLS first
	conn, err := pgx.Connect(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), `CREATE ROLE app LOGIN; CREATE SCHEMA "My-App" AUTHORIZATION app;
		REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn, pg_control_system, pg_postmaster_start_time FROM PUBLIC;
		REVOKE SELECT ON pg_stat_activity, pg_stat_replication FROM PUBLIC`); err != nil {
		t.Fatal(err)
	}
	url := fmt.Sprintf("--database-url=jdbc:postgresql://%s/postgres?user=app&password=SECRET", listener.Addr())
	const schema = "--database-schema=My-App"
	f := func(wantCode int, want string, args ...string) {
		t.Helper()
		code, out, log := runQueen(args...)
		if code != wantCode || !strings.Contains(out+log, want) || strings.Contains(out+log, "SECRET") {
			t.Errorf("queen %q: code %d, %s%s; want code %d, %q and no password", args, code, out, log, wantCode, want)
		}
	}
	f(1, "--database-schema", "migrate", url)
	f(1, `migrate: FATAL: role "nobody" does not exist`, "migrate", url+"&user=nobody")
	f(1, `migrate: FATAL: unrecognized configuration parameter "colour"`, "migrate", url+"&colour=red")
	f(1, `migrate: FATAL: parameter "max_connections"`, "migrate", url+"&max_connections=5")
	f(1, "sslmode requires TLS", "migrate", url+"&sslmode=require")
	for _, name := range []string{"", "app,public", `"app"`, "$user", "pg_temp", "queen_bench_1", strings.Repeat("a", 64)} {
		f(2, "--database-schema", "migrate", url, "--database-schema="+name)
	}
	f(0, "search_path has no effect", "migrate", url+"&search_path=staging", schema)
	f(0, "up to date", "doctor", url, schema)
	f(0, `"the server denies pg_stat_replication"`, "doctor", url, schema)
	f(0, "My-App", "doctor", url)

	b := serve(t, openTempDir(t), url, schema)
	api := "--url=http://" + readyPattern.FindStringSubmatch(b.ready)[2]
	f(0, "queued", "push", "orders", "1", "--id", "a", api)
	f(0, `"status":"duplicate"`, "push", "orders", "1", "--id", "a", api)
	f(0, `"data":1`, "pop", "orders", "-g", "g", api)
	f(0, "Broker 1 ", "status", "-o", "table", api)
	b.end(t, syscall.SIGTERM)
}

func TestIgnoredDatabaseVariablesGetAWarning(t *testing.T) {
	t.Setenv("DATABASE_URL", "postgres://u:SECRET@/d")
	t.Setenv("PGHOST", t.TempDir())
	for _, args := range [][]string{
		{"doctor"},
		{"serve", "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0"},
	} {
		_, _, log := runQueen(append(args, "--data-dir=/dev/null/unusable")...)
		if strings.Count(log, "DATABASE_URL is set") != 1 || !strings.Contains(log, "PGHOST is set") || !strings.Contains(log, "--database-url") || strings.Contains(log, "SECRET") {
			t.Errorf("queen %s: %s", args[0], log)
		}
	}
}
