//go:build release

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
)

// applicationSQL returns a function that runs SQL with the application URL in a broker's log.
// refusal is a part of the expected error, or "".
func applicationSQL(t *testing.T, b *serving) func(sql, refusal string) {
	t.Helper()
	field := regexp.MustCompile(`application="(.+?)"|no URL for applications.*`)
	poll.Until(t, "the URL in the log", func() bool { return field.MatchString(b.Stderr.String()) }) // stderr can arrive after the ready line
	url := field.FindStringSubmatch(b.Stderr.String())[1]
	if url == "" {
		t.Fatalf("no application URL:\n%s", b.Stderr)
	}
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	return func(sql, refusal string) {
		t.Helper()
		if _, err := conn.Exec(t.Context(), sql); (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: got %v, want %q", sql, err, refusal)
		}
	}
}

func TestApplicationURLCanPushAndOwnsNothingOfQueen(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	b := serve(t, dir)
	app := applicationSQL(t, b)
	app(`DROP TABLE IF EXISTS subscriptions CASCADE; CREATE TABLE subscriptions (plan text); CREATE TABLE invoices (); CREATE SCHEMA billing`, "")
	app(`INSERT INTO public.subscriptions VALUES ('gold'); SELECT queen.push('plans', to_jsonb(s)) FROM subscriptions s`, "")
	app(`SELECT queen.schedule('later', 1, '1', '2099-01-01'); SELECT 1 / queen.cancel_timer('later', 1)::int`, "")
	for _, sql := range []string{`DROP TABLE queen.subscriptions`, `DROP SCHEMA queen CASCADE`, `DROP DATABASE queen`, `DROP FUNCTION queen.cancel_timer(text, text)`} {
		app(sql, "must be owner")
	}
	for _, sql := range []string{`SELECT FROM queen.scram_credentials`, `TRUNCATE queen.cursors`, `CREATE TABLE queen.mine ()`} {
		app(sql, "permission denied")
	}
	if _, out, log := runQueen("pop", "plans", "--wait=1m", "--url="+readyPattern.FindStringSubmatch(b.ready)[2]); !strings.Contains(out, "gold") {
		t.Errorf("queen pop: %s%s", out, log)
	}
	app(`DROP TABLE subscriptions`, "")
	app(`SELECT queen.complete(gen_random_uuid()::text, 1, 0)`, "QJ001")
	owner, err := pgx.Connect(t.Context(), regexp.MustCompile(`\burl="([^"]+)"`).FindStringSubmatch(b.Stderr.String())[1])
	if err == nil {
		_, err = owner.Exec(t.Context(), `SELECT queen.grant_push('queen_app', 'plan'), queen.grant_complete('queen_app', 'plan')`)
		err = errors.Join(err, owner.Close(t.Context()))
	}
	if err != nil {
		t.Fatal(err)
	}
	b.end(t, syscall.SIGTERM)

	b = serve(t, dir)
	applicationSQL(t, b)(`SELECT queen.push('other', '1')`, "may not write") // a start keeps the prefix
	applicationSQL(t, b)(`SELECT 1 / count(*) FROM queen.complete_grants() WHERE queue_prefix = 'plan'`, "")
	b.end(t, syscall.SIGTERM)

	b = serve(t, dir, "--database-schema=public")
	app = applicationSQL(t, b)
	app(`CREATE TABLE subscriptions (plan text); SELECT FROM queen_app.subscriptions, invoices; SELECT public.push('plans', '1'), queen.push('plans', '1')`, "")
	app(`DROP TABLE public.subscriptions`, "must be owner")
	b.end(t, syscall.SIGTERM)
}

func TestDatabaseURLPrintsTheApplicationsURL(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	refused := func(want int, advice string, args ...string) {
		t.Helper()
		if code, out, log := runQueen(append([]string{"database-url", "--data-dir", dir}, args...)...); code != want || out != "" || !strings.Contains(log, advice) {
			t.Errorf("exit code %d, want %d and %q:\n%s%s", code, want, advice, out, log)
		}
	}
	refused(1, "no embedded database in "+dir)
	refused(2, "its own role", "--database-url=postgres://127.0.0.1:1/db")
	for prefix, args := range map[string][]string{"postgresql://queen_app@/": nil, "postgresql://queen_app:": {"--postgres-addr=127.0.0.1:0"}} {
		b := serve(t, dir, args...)
		code, out, log := runQueen("database-url", "--data-dir", dir)
		if code != 0 || !strings.HasPrefix(out, prefix) || log != "" {
			t.Fatalf("%q: exit code %d:\n%s%s", args, code, out, log)
		}
		url := strings.TrimSuffix(out, "\n")
		conn, err := pgx.Connect(t.Context(), url)
		if err == nil {
			_, err = conn.Exec(t.Context(), `SELECT queen.push('plans', '1')`)
			err = errors.Join(err, conn.Close(t.Context()))
		}
		if err != nil {
			t.Error(err)
		}
		migrate := exec.CommandContext(t.Context(), os.Args[0], "migrate", "--data-dir", dir) // warns, and then finds the directory in use
		migrate.Env = append(os.Environ(), mainVar+"=1", "DATABASE_URL="+url)
		if log, _ := migrate.CombinedOutput(); strings.Contains(string(log), "DATABASE_URL is set") {
			t.Errorf("a warning about the embedded database's own URL:\n%s", log)
		}
		b.end(t, syscall.SIGTERM)
		refused(4, "start the broker")
	}
}

// An engine publishes a port of the container's own address, which 127.0.0.9 stands for.
func TestWildcardPostgresAddrAdmitsOnlyTheApplication(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(openTempDir(t), "q")
	code, _, log := runQueen("serve", "--data-dir", dir, "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0", "--postgres-addr=0.0.0.0:0")
	if code != 2 || !strings.Contains(log, "--insecure") {
		t.Fatalf("without --insecure: exit code %d:\n%s", code, log)
	}
	b := serve(t, dir, "--postgres-addr=0.0.0.0:0", "--insecure")
	_, out, log := runQueen("database-url", "--data-dir", dir)
	login := regexp.MustCompile(`^postgresql://(queen_app:\w+)@127\.0\.0\.1(:\d+/\S+)\n$`).FindStringSubmatch(out)
	if login == nil {
		t.Fatalf("queen database-url: %s%s", out, log)
	}
	poll.Until(t, "the URL in the log", func() bool { return strings.Contains(b.Stderr.String(), "queen_app@127.0.0.1"+login[2]) })
	for user, refusal := range map[string]string{login[1]: "", "queen_app:wrong": "28P01", "queen": "28000"} {
		conn, err := pgx.Connect(t.Context(), "postgresql://"+user+"@127.0.0.9"+login[2])
		if err == nil {
			_, err = conn.Exec(t.Context(), `SELECT queen.push('plans', '1')`)
			err = errors.Join(err, conn.Close(t.Context()))
		}
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: got %v, want %q", user, err, refusal)
		}
	}
	b.end(t, syscall.SIGTERM)
}

func TestApplicationPasswordStaysOutOfLogs(t *testing.T) {
	t.Parallel()
	for ephemeral, start := range map[bool]func(testing.TB, string, ...string) *serving{false: serve, true: serveEphemeral} {
		b := start(t, openTempDir(t), "--postgres-addr=127.0.0.1:0", "--log-level=debug")
		field := regexp.MustCompile(`password_file=(\S+)`)
		poll.Until(t, "the file in the log", func() bool { return field.MatchString(b.Stderr.String()) })
		saved, err := os.ReadFile(field.FindStringSubmatch(b.Stderr.String())[1])
		password := strings.TrimSpace(string(saved))
		b.end(t, syscall.SIGTERM)
		if err != nil || strings.Contains(b.Stderr.String(), password) || strings.Contains(b.ready, password) != ephemeral {
			t.Errorf("ephemeral %t, password %q, %v:\n%s%s", ephemeral, password, err, b.ready, b.Stderr)
		}
	}
}
