package pgurl_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store/pgurl"
)

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			_ = os.Unsetenv(name) // the developer's defaults
		}
	}
	os.Exit(m.Run())
}

// summary prints what decides where and how a configuration connects.
func summary(c *pgx.ConnConfig) string {
	text := fmt.Sprintf("%q %q %q %q %v %d %s:%d tls=%t verify=%t", c.User, c.Password, c.Database, c.RuntimeParams, c.DefaultQueryExecMode,
		c.StatementCacheCapacity, c.Host, c.Port, c.TLSConfig != nil, c.TLSConfig != nil && !c.TLSConfig.InsecureSkipVerify)
	for _, f := range c.Fallbacks {
		text += fmt.Sprintf(" %s:%d tls=%t", f.Host, f.Port, f.TLSConfig != nil)
	}
	return text
}

// wantSame checks that Parse reads text as pgx reads plain, with one warning for each word.
func wantSame(t *testing.T, text, plain string, warned ...string) {
	t.Helper()
	want, err := pgx.ParseConfig(plain)
	if err != nil {
		t.Fatal(err)
	}
	got, err := pgurl.Parse(text)
	if err != nil {
		t.Errorf("%q: %v", text, err)
		return
	}
	if summary(got.ConnConfig) != summary(want) {
		t.Errorf("%q:\n got %s\nwant %s", text, summary(got.ConnConfig), summary(want))
	}
	warnings := got.Warnings("queen")
	if len(warnings) != len(warned) {
		t.Errorf("%q: warnings %q, want %q", text, warnings, warned)
		return
	}
	for i, word := range warned {
		if !strings.Contains(warnings[i], word) {
			t.Errorf("%q: warning %q lacks %q", text, warnings[i], word)
		}
	}
}

const base = "postgres://u:p@h/d"

func TestLibpqStringsKeepTheirMeaning(t *testing.T) {
	for _, text := range []string{
		"", base, "postgresql://", "postgres://u:a?b+c&d=#@h/d", "postgres://u:p@h/my@db", "postgres://a:1,[::1]:2/d",
		"postgres:///d?host=/run/a@b&user=me@server&password=a+b", base + "?ssl=true", base + "?sslmode=disable&ssl=true",
		base + "?ssl=true&sslmode=verify-full", base + "?options=-c%20role%3Dapp&TimeZone=UTC&app.tenant=7&tcp_user_timeout=9",
		`host=h password='a b://c' dbname=d`, `host=h password=a\ `, base + "?statement_cache_capacity=99",
	} {
		wantSame(t, text, text)
	}
}

func TestFormsOfOtherDrivers(t *testing.T) {
	const jdbc = "jdbc:postgresql://h/d?user=u&password=p"
	wantSame(t, jdbc, base)
	wantSame(t, "jdbc:postgresql:d?user=u&password=a+b==", "host=localhost dbname=d user=u password='a b=='")
	wantSame(t, jdbc+"&ssl=true", base+"?sslmode=verify-full")
	wantSame(t, jdbc+"&ssl", base+"?sslmode=verify-full")
	wantSame(t, jdbc+"&ssl=false", base)
	wantSame(t, jdbc+"&sslmode=verify-full&ssl=true", base+"?sslmode=verify-full")
	wantSame(t, jdbc+"&ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory", base+"?sslmode=require")
	wantSame(t, jdbc+"&currentSchema=app&ApplicationName=x", base, "currentSchema", "ApplicationName")
	wantSame(t, "postgresql+asyncpg://u:p@h/d?ssl=require", base+"?sslmode=require")
	wantSame(t, "\ufeff \"POSTGRES://u:p@h/d\"\r\n", base)
	wantSame(t, base+"?sslmode=no-verify", base+"?sslmode=require")
	wantSame(t, base+"?sslaccept=strict&sslmode=require", base+"?sslmode=verify-full")
	wantSame(t, base+"?schema=public&connection_limit=5&pgbouncer=true", base, "--database-schema", "--database-max-connections", "pgbouncer")
	wantSame(t, base+"?default_query_exec_mode=exec&statement_cache_capacity=0", base, "default_query_exec_mode", "statement_cache_capacity")
	wantSame(t, "host=h keepalives=1 pool_max_conns=3 gssencmode=disable", "host=h", "keepalives", "pool_max_conns")
	wantSame(t, base+"?search_path=staging", base, "search_path")
	wantSame(t, base+"?search_path=queen,public", base)
	wantSame(t, base+"?options=-c search_path=app", base+"?options=-c%20search_path%3Dapp", "search_path")
}

func TestSchemaParametersGiveASearchPath(t *testing.T) {
	for query, want := range map[string]string{"?search_path=a,b": "a,b", "?schema=myApp": `"myApp"`, "?currentSchema=app": "app", "?schema=public": "", "": ""} {
		c, err := pgurl.Parse(base + query)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.SearchPath(); got != want || len(c.RuntimeParams) > 0 {
			t.Errorf("%q: the search path is %q, want %q", query, got, want)
		}
	}
}

func TestErrorsNameTheCauseAndHideThePassword(t *testing.T) {
	const url = "postgres://u:SECRET@h/d?"
	for _, c := range [][2]string{
		{url + "sslcrl=a", "sslcrl"},
		{url + "gssencmode=require", "gssencmode"},
		{url + "hostaddr=127.0.0.1", "hostaddr"},
		{url + "sslmode=yes", "sslmode"},
		{url + "sslMode=require", "sslMode"},
		{url + "sslmode=disable&ssl=require", "parameter ssl "},
		{url + "pgbouncer", "pgbouncer"},
		{url + "sslmode=require?schema=a", "sslmode"},
		{url + "default_query_exec_mode=fast", "default_query_exec_mode"},
		{"mysql://u:SECRET@h/d?a=b", `"mysql"`},
		{"DATABASE_URL=" + url, "variable"},
		{"psql '" + url + "a=b'", "malformed"},
		{"u:SECRET@h/d?sslmode=require", "malformed"},
		{"dbname=" + url, "malformed"},
		{"postgres://u:a@SECRET@h/d", "%40"},
		{"postgres://u:SECRET/SECRET@h/d", "%2F"},
		{"postgres://u:12/SECRET@h/d", "%2F"},
		{"postgres://u:a@SECRET/SECRET@h/d", "%2F"},
		{"postgres://u:a@SECRET?b=c@h/d", "%40"},
		{"postgres://u:SECRET%@h/d", "%25"},
		{"postgres://h/d?password=a&SECRET", "malformed"},
		{"postgres://h/d&password=SECRET", "malformed"},
		{"postgres://h?password=SECRET@SECRET", "malformed"},
		{"Host=h;Password=SECRET", "Host"},
		{"host=h password=a SECRET user=u", "malformed"},
		{"host=h user= password=SECRET", "malformed"},
		{"host=h connect_timeout= password=SECRET", "connect_timeout"},
		{url, "lookup h: no such host (connecting as user=u"},
	} {
		cfg, err := pgurl.Parse(c[0])
		if err == nil {
			cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) {
				return nil, &net.DNSError{Name: host, Err: "no such host"}
			}
			cfg.DialFunc = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
			_, err = pgx.ConnectConfig(t.Context(), cfg.ConnConfig)
		}
		if got := fmt.Sprint(pgurl.Explain(err)); !strings.Contains(got, c[1]) || strings.Contains(got, "SECRET") || strings.Contains(got, "\n") {
			t.Errorf("%q: %s; want one line with %q and no password", c[0], got, c[1])
		}
	}
}
