package sink

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/store/pgurl"
)

var (
	//go:embed installation.sql
	installationSQL string
	//go:embed table.sql
	tableSQL string
	//go:embed function.sql
	functionSQL string
)

const (
	// timeoutFirst limits a transaction, in case its connection is dead. It doubles each time that it is reached.
	timeoutFirst = 30 * time.Second

	sameDatabase = "a sink needs its table in Queen's database, because one transaction writes the rows and moves the group's offsets. " +
		"Give it the brokers' database in --database-url, and their --database-schema"
)

var (
	errStartOver = errors.New("the table or the connection has changed")
	errTryAgain  = errors.New("some records have become dead letters")
	errOldBroker = errors.New("a broker is too old for queen sink; upgrade all brokers first")
)

// setupError is a mistake in the command or the database. It is fatal unless the sink has already worked.
type setupError struct{ error }

// definition is a destination with the text from which it was built.
type definition struct {
	destination
	text  string
	start api.SinkStart // without its group
	// rowBytes is the size of a row in a statement apart from its values. An omitted value takes space if another row has it.
	rowBytes int
}

// database is the sink's one connection, which the lanes use in turn. It relies on no state of its session, so it works through a pooler.
type database struct {
	cfg        *Config
	turn       chan struct{} // capacity 1; guards conn, timeout, placements and cfg.Database
	placements placements
	conn       *pgx.Conn // nil after a failure
	timeout    time.Duration

	current atomic.Pointer[definition] // nil after a failure
	name    atomic.Pointer[string]     // the qualified name that the command's name first stood for

	known atomic.Pointer[api.SinkStart] // the destination and the group that the brokers have recorded
}

func newDatabase(cfg *Config) *database {
	cfg.Database = cfg.Database.Copy()
	cfg.Database.DefaultQueryExecMode = pgx.QueryExecModeExec
	skipUnusableHosts(cfg.Database)
	cfg.Database.RuntimeParams["client_encoding"] = "UTF8"
	cfg.Database.RuntimeParams["application_name"] = cmp.Or(cfg.Database.RuntimeParams["application_name"], "queen sink")
	return &database{cfg: cfg, turn: make(chan struct{}, 1), timeout: timeoutFirst}
}

func (db *database) started() bool { return db.known.Load() != nil }

// group returns the consumer group. Before the sink has started, that is only the one in the command.
func (db *database) group() string {
	if known := db.known.Load(); known != nil {
		return known.Group
	}
	return db.cfg.Group
}

// address returns the server of the connection, which may have been lost.
func (db *database) address() net.Addr { return db.conn.PgConn().Conn().RemoteAddr() }

func (db *database) close() {
	if db.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = db.conn.Close(ctx)
	select {
	case <-db.conn.PgConn().CleanupDone(): // an interrupted statement is canceled
	case <-ctx.Done():
	}
	db.conn = nil
}

// use runs f on the connection. Unless f fails in a way that is expected, the next call connects again, since the
// server may have become a standby.
func (db *database) use(ctx context.Context, f func(context.Context) error) error {
	select {
	case db.turn <- struct{}{}:
		defer func() { <-db.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, db.timeout)
	defer cancel()
	err := db.connect(ctx)
	if err == nil {
		err = f(ctx)
	}
	switch _, refused := errors.AsType[refusedError](err); {
	case err == nil || refused || errors.Is(err, errStartOver) || errors.Is(err, errTryAgain):
		db.timeout = max(timeoutFirst, min(db.timeout, 4*time.Since(began)))
		return err
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		err = fmt.Errorf("PostgreSQL has not responded within %s", db.timeout)
		if db.conn != nil {
			db.timeout *= 2
		}
	case db.conn != nil && db.conn.IsClosed():
		err = fmt.Errorf("lost the connection to PostgreSQL at %s: %w", db.address(), err)
	}
	db.close()
	rotateHosts(db.cfg.Database)
	db.current.Store(nil)
	return db.fatalAtStart(err)
}

// connect opens the connection unless it is open, and checks that its role can acknowledge records.
func (db *database) connect(ctx context.Context) (err error) {
	if db.conn != nil {
		return nil
	}
	db.conn, err = pgx.ConnectConfig(ctx, db.cfg.Database)
	if err != nil {
		err = pgurl.Explain(err)
		if hasState(err, "28", "3D000") { // the login, the database
			return setupError{err}
		}
		return err
	}
	var name, role string
	var installed, current, granted bool
	switch err := db.conn.QueryRow(ctx, installationSQL, db.cfg.Schema).Scan(&name, &role, &installed, &current, &granted); {
	case err != nil:
		return explain(err)
	case !installed:
		return setupError{fmt.Errorf("database %q has no Queen in schema %q; %s", name, db.cfg.Schema, sameDatabase)}
	case !current:
		return setupError{errOldBroker}
	case !granted:
		return fmt.Errorf("the role may not complete records. As the owner of Queen's schema, run this with the topic, or with a prefix of all the role's topics: "+
			"SELECT %s.grant_complete(%s, '%s')",
			identifier(db.cfg.Schema), role, strings.ReplaceAll(db.cfg.Topic, "'", "''"))
	}
	return nil
}

// destination returns the table or function, as it was defined at the last transaction.
func (db *database) destination(ctx context.Context) (*definition, error) {
	if known := db.current.Load(); known != nil {
		return known, nil
	}
	if !db.started() { // a broker that is still starting may not have created its schema
		err := db.cfg.Brokers.Try(ctx, requestTimeoutMin, func(ctx context.Context, c *client.Client) error { return c.Ready(ctx) })
		if err != nil && !db.cfg.Brokers.Retriable(err) {
			return nil, fatalError{err}
		} else if err != nil {
			return nil, fmt.Errorf("no broker is ready: %w", err)
		}
	}
	sql, name := db.definitionQuery()
	results, err := db.read(ctx, statement{sql, [][]byte{[]byte(name)}})
	var found *definition
	switch {
	case hasState(err, "0A000"): // a name with three parts
		err = setupError{fmt.Errorf("%w; %s", err, sameDatabase)}
	case hasState(err, "42601", "42602", "22P02"):
		err = setupError{fmt.Errorf(`%q is not a name; write it as in SQL, such as public.orders or 'public."Order Items"'`, cmp.Or(db.cfg.Table, db.cfg.Function))}
	case err == nil:
		found, err = db.define(string(results[0].Rows[0][0]))
	}
	return found, db.fatalAtStart(err)
}

// fatalAtStart makes a setupError fatal, unless the sink has already worked.
func (db *database) fatalAtStart(err error) error {
	if _, setup := errors.AsType[setupError](err); setup && !db.started() {
		return fatalError{err}
	}
	return err
}

// definitionQuery returns the query whose result define takes, and its parameter.
func (db *database) definitionQuery() (sql, name string) {
	name = cmp.Or(db.cfg.Table, db.cfg.Function)
	if qualified := db.name.Load(); qualified != nil {
		name = *qualified
	}
	if db.cfg.Function != "" {
		return functionSQL, name
	}
	return tableSQL, name
}

// define makes a definition the current one.
func (db *database) define(text string) (*definition, error) {
	d := description{text: text}
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		return nil, err
	}
	build, kind := newTable, "table"
	if db.cfg.Function != "" {
		build, kind = newFunction, "function"
	}
	to, err := build(db.cfg, &d)
	if err != nil {
		return nil, err
	}
	db.name.CompareAndSwap(nil, &d.Name)
	defined := &definition{to, text, api.SinkStart{Topic: db.cfg.Topic, Kind: kind, OID: d.OID, Name: d.Name}, 5 * len(d.Columns)}
	db.current.Store(defined)
	return defined, nil
}

// hasState reports whether err is from PostgreSQL, with a SQLSTATE that has one of the prefixes.
func hasState(err error, prefixes ...string) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(refusal.Code, p) })
}

// explain adds the detail and the hint to an error from PostgreSQL.
func explain(err error) error {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}
	return errors.New(strings.TrimSpace(fmt.Sprintf("%s (SQLSTATE %s). %s", refusal.Message, refusal.Code, strings.TrimSpace(refusal.Detail+" "+refusal.Hint))))
}

func identifier(name string) string { return pgx.Identifier{name}.Sanitize() }
