package store

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"

	"queenmq/store/internal/connpool"
	"queenmq/store/pgurl"
)

// cancelGrace is how long a statement in a small pool may go on after its caller has left.
// Interrupting it costs the connection, so clients with short timeouts could keep the pool empty.
const cancelGrace = 250 * time.Millisecond

// errNoBackend means that a login succeeded, but the first query got no response. That is
// how a pooler behaves when it has no server connection to give.
var errNoBackend = errors.New("logged in, but the first query timed out; a connection pooler may be full (raise its pool_size) or unable to reach PostgreSQL")

// settings returns the session settings that this package relies on. They override the
// URL, the role and the server's configuration. See docs/architecture.md.
func (c Config) settings() map[string]string {
	ms := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	return map[string]string{
		"application_name":                    "queen/" + c.Application,
		"search_path":                         pgx.Identifier{c.Schema}.Sanitize() + ",pg_temp",
		"client_encoding":                     "UTF8",
		"client_min_messages":                 "warning", // onNotice needs the warning about a skipped standby
		"extra_float_digits":                  "1",       // a number that is stored as text keeps its value
		"default_transaction_isolation":       "read committed",
		"synchronous_commit":                  "on",
		"plan_cache_mode":                     "force_generic_plan",
		"jit":                                 "off",
		"enable_seqscan":                      "off",
		"enable_bitmapscan":                   "off",
		"statement_timeout":                   ms(c.StatementTimeout),
		"lock_timeout":                        ms(c.LockTimeout),
		"idle_in_transaction_session_timeout": "5000",
		"tcp_keepalives_idle":                 "30",
		"tcp_keepalives_interval":             "10",
		"tcp_keepalives_count":                "3",
		"tcp_user_timeout":                    "15000", // ends a session whose frozen broker does not read its result, even if no other broker runs
	}
}

// connConfig parses the URL into the configuration of every connection.
func (c Config) connConfig() (*pgx.ConnConfig, error) {
	parsed, err := pgurl.Parse(c.URL)
	if err != nil {
		return nil, err
	}
	cc := parsed.ConnConfig
	// The settings are applied after login. PgBouncer rejects most of them as startup
	// parameters, and in transaction mode would pass application_name on to other clients.
	for name := range c.settings() {
		delete(cc.RuntimeParams, name)
	}
	cc.RuntimeParams["client_encoding"] = "UTF8" // the statement that applies them needs it already
	cc.ConnectTimeout = c.ConnectTimeout
	cc.DialFunc = dialer(c.ConnectTimeout).DialContext
	cc.ValidateConnect = requireWritable
	cc.OnNotice = onNotice
	cc.BuildContextWatcherHandler = func(pc *pgconn.PgConn) ctxwatch.Handler {
		h := &pgconn.DeadlineContextWatcherHandler{Conn: pc.Conn()}
		if c.MaxConns != 0 && c.MaxConns < DefaultConns {
			h.DeadlineDelay = cancelGrace
		}
		return h
	}
	return cc, nil
}

// requireWritable makes pgx skip the hosts of a URL that are read-only.
func requireWritable(ctx context.Context, conn *pgconn.PgConn) error {
	err := pgconn.ValidateConnectTargetSessionAttrsReadWrite(ctx, conn)
	if errors.Is(err, context.DeadlineExceeded) {
		return errNoBackend // pgx would replace an error that wraps the timeout
	}
	return err
}

// connect opens a connection and applies the session settings. With probe, it first checks
// the mode of a pooler, so that the settings cannot end up in other clients' sessions.
func (c Config) connect(ctx context.Context, cc *pgx.ConnConfig, probe bool) (*pgx.Conn, error) {
	conn, err := pgx.ConnectConfig(ctx, cc)
	if err != nil {
		return nil, pgurl.Explain(err)
	}
	ctx, cancel := context.WithTimeout(ctx, c.StatementTimeout+responseGrace)
	defer cancel()
	conn.PgConn().CustomData()[sessionKey] = &session{}
	err = checkPooler(ctx, conn, probe)
	if err == nil {
		err = applySettings(ctx, conn, c.settings())
	}
	if err != nil {
		disconnect(ctx, conn)
		return nil, err
	}
	return conn, nil
}

func disconnect(ctx context.Context, conn *pgx.Conn) { connpool.Disconnect(ctx, conn.PgConn()) }

// applySettings changes settings for the session. RESET would undo them.
func applySettings(ctx context.Context, conn *pgx.Conn, settings map[string]string) error {
	var names, values []string
	for name, value := range settings {
		names, values = append(names, name), append(values, value)
	}
	if _, err := conn.Exec(ctx, settingsApplySQL.text, append([]any{pgx.QueryExecModeExec}, settingsApplySQL.bind(namedArgs{{"names", names}, {"values", values}})...)...); err != nil {
		return fmt.Errorf("apply session settings: %w", err)
	}
	return nil
}

// keepaliveDialer returns a dialer whose connections detect a dead peer within 15 s + 3 × 5 s.
func keepaliveDialer(timeout time.Duration) *net.Dialer {
	return &net.Dialer{
		Timeout: timeout,
		KeepAliveConfig: net.KeepAliveConfig{
			Enable:   true,
			Idle:     15 * time.Second,
			Interval: 5 * time.Second,
			Count:    3,
		},
	}
}
