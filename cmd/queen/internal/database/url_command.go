package database

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/cmd/queen/internal/command"
	"queenmq/store/datadir"
	"queenmq/store/localpg"
)

// Names that package localpg chooses, and that the manual promises.
const (
	applicationRole = "queen_app"
	passwordFile    = "application.password"
)

// URLCommand is queen database-url. It needs access to the data directory, because the URL may hold a password.
type URLCommand struct {
	DataDir     Location `env:"QUEEN_DATA_DIR" name:"data-dir" placeholder:"DIR" help:"Data directory (default: the same as for queen serve)."`
	DatabaseURL Location `env:"QUEEN_DATABASE_URL" name:"database-url" placeholder:"URL" help:"Must not be set. With an external database, applications use their own URL."`
}

// Validate rejects an external database. Ignoring it could print the URL of a database that no broker reads.
func (c *URLCommand) Validate() error {
	if c.DatabaseURL != "" {
		return errors.New("--database-url (QUEEN_DATABASE_URL) is set, so there is no embedded database; connect the application to that server with its own role")
	}
	return nil
}

// Run prints the URL.
func (c *URLCommand) Run(env *command.Env) error {
	dir, err := ExistingDataDir(c.DataDir)
	if err != nil {
		return err
	}
	u, err := applicationURL(env.Ctx, dir)
	if _, refused := errors.AsType[*pgconn.ConnectError](err); refused || errors.Is(err, localpg.ErrNotRunning) {
		return command.Exit(command.ExitRetry, fmt.Errorf("%w; start the broker with queen serve, and wait for its ready line", err))
	} else if err != nil {
		return datadir.Explain(dir, err)
	}
	_, err = fmt.Fprintln(env.Stdout, u)
	return err
}

// applicationURL returns what [Server.AdmitApplications] has returned to the broker that runs in dir.
func applicationURL(ctx context.Context, dir string) (*url.URL, error) {
	socket, err := localpg.URLOf(dir)
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(socket)
	if err != nil {
		return nil, err
	}
	u.Scheme, u.User = "postgresql", url.User(applicationRole)
	conn, err := pgx.Connect(ctx, socket)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(ctx) }()
	var host string
	err = conn.QueryRow(ctx, "SELECT current_setting('listen_addresses') FROM pg_roles WHERE rolname = $1", applicationRole).Scan(&host)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, fmt.Errorf("%w with the role %s in %s", localpg.ErrNotRunning, applicationRole, dir)
	} else if err != nil || host == "" {
		return u, err
	}
	root, err := os.OpenRoot(dir) // root must not follow a link of the server's user out of it
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	saved, err := root.ReadFile(passwordFile)
	u.User = url.UserPassword(applicationRole, strings.TrimSpace(strings.TrimPrefix(string(saved), "\ufeff")))
	if host == "0.0.0.0" {
		host = "127.0.0.1"
	}
	u.Host, u.RawQuery = net.JoinHostPort(host, u.Query().Get("port")), "sslmode=disable"
	return u, err
}
