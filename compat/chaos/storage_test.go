//go:build release

package chaos

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

func TestObjectStoreSurvivesAKillAndARestore(t *testing.T) {
	t.Parallel()
	ctx, dir, home := harness.Within(t, 5*time.Minute), t.TempDir(), broker.TempDataDir(t)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	push := func(p *broker.Process, id string) {
		t.Helper()
		runQueen(t, 0, "queued", nil, "push", "q", "1", "--id", id, "--url", "http://"+p.HTTP)
	}
	args := []string{"--object-store=file://" + dir, "--direct-min-bytes=1", "--merge-after=1s"}
	keeper := harness.Start(t, broker.Config{DataDir: home, Args: args})
	pg, err := broker.Postgres(home)
	must(pg, err)
	conn, err := pgx.Connect(ctx, pg.URL())
	must(conn, err)
	defer conn.Close(ctx)
	until := func(sql string) {
		t.Helper()
		poll.Until(t, sql, func() (done bool) {
			must(conn.Exec(ctx, `SELECT pg_stat_clear_snapshot()`))
			must(nil, conn.QueryRow(ctx, sql).Scan(&done))
			return done
		})
	}
	wantObjects := func(n int) []string {
		t.Helper()
		files, err := filepath.Glob(filepath.Join(dir, "*-*-*-*-*"))
		if err != nil || len(files) != n {
			t.Fatalf("objects %q, want %d: %v", files, n, err)
		}
		return files
	}
	push(keeper, "a")

	// The second broker uploads, and is killed while its commit waits for the partition.
	victim := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: pg.URL(), Args: args, Env: []string{harness.NoForwarding}})
	must(conn.Exec(ctx, `BEGIN; SELECT FROM queen.log_partitions FOR UPDATE`))
	go func() {
		_, _, _ = request(ctx, victim, http.MethodPost, "/api/v1/push", map[string]any{"items": []any{map[string]any{"queue": "q", "payload": 1, "transactionId": "b"}}})
	}()
	const appends = ` FROM pg_stat_activity WHERE state = 'active' AND query ~ '(FROM|SELECT) append_' AND pid <> pg_backend_pid()`
	until(`SELECT count(*) > 0` + appends)
	must(nil, victim.Kill())
	until(`SELECT count(pg_terminate_backend(pid)) = 0` + appends)
	must(conn.Exec(ctx, `ROLLBACK`))
	wantObjects(2)
	push(keeper, "b")
	until(`WITH aged AS (UPDATE queen.objects SET busy_until = '2020-01-01', delete_at = delete_at - interval '1 day'
		WHERE id NOT IN (SELECT object_id FROM queen.object_references) RETURNING 1) SELECT count(*) = 0 FROM aged`)
	object := wantObjects(1)[0]

	backup, restored := filepath.Join(t.TempDir(), "backup"), broker.TempDataDir(t)
	runQueen(t, 0, "objects included: 1", nil, "backup", backup, "--data-dir", home)
	must(nil, keeper.Stop(stopTimeout))
	runQueen(t, 0, "queen storage adopt", nil, "restore", backup, "--data-dir", restored)
	p := harness.Start(t, broker.Config{DataDir: restored, Args: args})
	runQueen(t, 0, `"b"`, nil, "pop", "q", "--batch=2", "--url", "http://"+p.HTTP)
	flags := []string{"--data-dir", restored, args[0]}
	for _, name := range []string{"01980000-abcd-7123-8123-456789abcdef", "notes.txt"} {
		must(nil, os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600))
	}
	runQueen(t, -1, "queen storage adopt", flags, "doctor")
	runQueen(t, 1, "read-only", flags, "storage", "prune", "--yes")
	runQueen(t, 2, "--yes", flags, "storage", "adopt")
	runQueen(t, 0, "adopted", flags, "storage", "adopt", "--yes")
	runQueen(t, -1, "belongs to this database", flags, "doctor")
	runQueen(t, 0, "01980000", flags, "storage", "prune")
	runQueen(t, 0, "unknown objects: 1", flags, "storage", "status")
	runQueen(t, 0, "deleted objects: 1", flags, "storage", "prune", "--yes")
	wantObjects(1)
	runQueen(t, 0, "intact objects: 1", flags, "storage", "verify")
	must(nil, os.Truncate(object, 4096))
	runQueen(t, 1, "offset 1: object "+filepath.Base(object), flags, "storage", "verify")
	if _, page, err := request(ctx, p, http.MethodGet, "/console/", nil); err != nil || !strings.Contains(string(page), "file://"+dir) {
		t.Errorf("the console does not show the store: %v\n%s", err, page)
	}
}
