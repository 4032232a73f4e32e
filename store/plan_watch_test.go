package store_test

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store"
	"queenmq/store/storetest"
)

// watch is a connection with the pool's settings that records the plan of every statement.
type watch struct {
	t       *testing.T
	conn    *pgx.Conn
	version int
	plans   strings.Builder
}

var (
	planParam = regexp.MustCompile(`\$\d+`) // numbers of PL/pgSQL variables change with any edit
	planCost  = regexp.MustCompile(`  \(cost=[^)]*\)`)
	planOID   = regexp.MustCompile(`'\d+'::oid`) // depends on what else the server has created
	planHead  = regexp.MustCompile(`(?s)^duration: .*?Query Text: (.*?)\n((?:[A-Z][A-Za-z ]*?)(?: on [^\n]*| using [^\n]*)?  \(cost=.*)$`)
	blanks    = regexp.MustCompile(`\s+`)
	sqlRemark = regexp.MustCompile(`--.*`)
)

func newWatch(t *testing.T, db *store.DB) *watch {
	t.Helper()
	w := &watch{t: t}
	cfg := db.Config()
	cc, err := pgx.ParseConfig(cfg.URL)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Pin(&cc.Config)
	cc.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		m := planHead.FindStringSubmatch(strings.ReplaceAll(n.Message, store.InstalledName(""), ""))
		if m == nil {
			return
		}
		text := strings.TrimSpace(blanks.ReplaceAllString(sqlRemark.ReplaceAllString(m[1], ""), " "))
		if len(text) > 100 {
			text = text[:100] + " …"
		}
		nodes := planOID.ReplaceAllString(planCost.ReplaceAllString(m[2], ""), "oid")
		plan := text + "\n" + planParam.ReplaceAllString(nodes, "$$") + "\n\n"
		if !strings.Contains(w.plans.String(), plan) { // a statement in a loop is shown once
			w.plans.WriteString(plan)
		}
	}
	w.conn, err = pgx.ConnectConfig(t.Context(), cc)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.conn.Close(context.Background()) })
	store.RegisterTypes(w.conn.TypeMap())
	if err := w.conn.QueryRow(t.Context(), `SELECT current_setting('server_version_num')::integer / 10000`).Scan(&w.version); err != nil {
		t.Fatal(err)
	}
	for _, sql := range []string{
		`LOAD 'auto_explain'`,
		`SET auto_explain.log_min_duration = 0`,
		`SET auto_explain.log_nested_statements = on`,
		`SET auto_explain.log_level = warning`, // client_min_messages hides lower levels
	} {
		if _, err := w.conn.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// exec runs a statement to its end.
func (w *watch) exec(sql string, args ...any) error {
	rows, err := w.conn.Query(w.t.Context(), storetest.SQL(sql), args...)
	if err != nil {
		return err
	}
	rows.Close()
	return rows.Err()
}

// query runs a statement of query/.
func (w *watch) query(name string, args store.Args) error {
	return w.exec(store.StatementText(name), store.Bind(name, args)...)
}
