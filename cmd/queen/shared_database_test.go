//go:build release

package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"queenmq/store/storetest"
)

func TestFlagsForADatabaseWithAnApplication(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "wal_level=logical")
	server.Run(t, []byte(`CREATE ROLE shop; ALTER DATABASE postgres OWNER TO shop; CREATE PUBLICATION everything FOR ALL TABLES;
		SELECT pg_create_logical_replication_slot('replica', 'pgoutput')`), "psql", "-v", "ON_ERROR_STOP=1")
	url := "--database-url=" + server.URL
	f := func(wantCode int, want string, args ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // stops a broker that should not have started
		defer cancel()
		var out, log strings.Builder
		code := run(ctx, append(args, url), strings.NewReader(""), &out, &log)
		if code != wantCode || !strings.Contains(out.String()+log.String(), want) {
			t.Fatalf("queen %q: code %d, %s%s; want code %d and %q", args, code, &out, &log, wantCode, want)
		}
	}
	f(0, "will cover Queen's tables", "doctor")
	f(1, "pass --allow-publications", "migrate")
	f(1, "pass --allow-publications", "serve", "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0")
	f(0, "migrated", "migrate", "--config", writeTemp(t, "allow-publications: true"))
	serve(t, openTempDir(t), url, "--database-schema=second", "--allow-publications")

	const others = "--skip=durability,standby,replication slots,publications"
	f(1, "--skip=dumps", "doctor", "--strict", others)
	f(0, "named in --skip", "doctor", "--strict", others+",dumps")
	f(2, "must be among", "doctor", "--skip=dump")
	f(2, "must be among", "doctor", "--skip=database")
}
