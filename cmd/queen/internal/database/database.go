// Package database gives commands their PostgreSQL. Embed Flags in a command and pass them
// to Open, which starts an embedded server in the data directory unless --database-url
// names an external one.
package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/store"
	"queenmq/store/datadir"
	"queenmq/store/localpg"
	"queenmq/store/pgurl"
)

// Flags selects the database.
type Flags struct {
	DatabaseURL    Location `env:"QUEEN_DATABASE_URL" name:"database-url" placeholder:"URL" help:"Connection URL of PostgreSQL 14 or newer (default: run embedded PostgreSQL in the data directory)."`
	DatabaseSchema Schema   `env:"QUEEN_DATABASE_SCHEMA" name:"database-schema" placeholder:"NAME" help:"Schema that holds Queen's tables. Each schema is a separate installation (default: queen)."`
	DataDir        Location `env:"QUEEN_DATA_DIR" name:"data-dir" placeholder:"DIR" help:"Data directory (default: /var/lib/queen for root, otherwise $$XDG_STATE_HOME/queen or ~/.local/state/queen). With --database-url it has no default and holds only the broker ID and the read cache."`
	PostgresBin    Location `env:"QUEEN_POSTGRES_BIN" name:"postgres-bin" placeholder:"DIR" help:"Directory of the binaries for embedded PostgreSQL (default: the version that created the data directory, or the newest installed)."`
	UnsafeDatabase bool     `env:"QUEEN_UNSAFE_DATABASE" help:"Allow a database with fsync or full_page_writes off. A crash of its host can then lose acknowledged messages."`

	DatabaseMaxConnections Connections `env:"QUEEN_DATABASE_MAX_CONNECTIONS" placeholder:"N" help:"Maximum PostgreSQL connections of a broker, at least 4 (default: 15)."`

	// ApplicationAddr is the value of --postgres-addr, which only queen serve has.
	ApplicationAddr netip.AddrPort `kong:"-"`
}

// InstallFlags are the flags of the commands that may create the schema.
type InstallFlags struct {
	AllowPublications bool `env:"QUEEN_ALLOW_PUBLICATIONS" help:"Install or upgrade Queen although a publication would cover its new tables or columns and the database has a logical replication slot. Subscribers stop until they have them too."`
	DumpsExcludeQueen bool `env:"QUEEN_DUMPS_EXCLUDE_QUEEN" help:"State that the application's own pg_dump, if it has one, excludes Queen's schema. Otherwise Queen is not installed where it would make that dump fail."`
}

// RejectUnused implements command.UnusedChecker.
func (f *Flags) RejectUnused(set command.SetFlags) error {
	return set.Reject(
		command.Unused{Flag: "postgres-bin", When: f.DatabaseURL != "", Reason: "with --database-url, because it applies only to embedded PostgreSQL; remove one of the two"},
	)
}

// Server is an embedded or external PostgreSQL server.
type Server struct {
	Embedded *localpg.Server // nil when external
	Install  InstallFlags    // for Migrate
	// InitializeEmptySchema is for Migrate. Only queen migrate sets it.
	InitializeEmptySchema bool

	config store.Config
	dir    string // the data directory of Embedded
}

// Location is a flag value that holds a directory or a database URL. It rejects an empty
// value, even from the environment, because falling back to the default directory would
// store data in the wrong place.
type Location string

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Location) UnmarshalText(b []byte) error {
	if len(b) == 0 {
		return errors.New("is empty: give it a value, or omit it")
	}
	*p = Location(b)
	return nil
}

// Open starts embedded PostgreSQL, or records the URL of an external server without
// connecting to it. The version is included in the application_name of connections.
func Open(ctx context.Context, f Flags, version string, log *slog.Logger) (*Server, error) {
	if err := f.checkURL(log); err != nil {
		return nil, err
	}
	return open(ctx, f, version, log)
}

// OpenEphemeral starts embedded PostgreSQL with temporary data.
func OpenEphemeral(ctx context.Context, f Flags, version string, log *slog.Logger) (*Server, error) {
	embedded, err := localpg.StartEphemeral(ctx, localpg.Config{DataDir: string(f.DataDir), BinDir: string(f.PostgresBin), ApplicationAddr: f.ApplicationAddr, Log: log}, f.DatabaseSchema.Name())
	if err != nil {
		return nil, err
	}
	log.WarnContext(ctx, "this broker is ephemeral: it syncs nothing to disk, stops with its parent process, and then deletes all data", "dir", embedded.DataDir())
	config := store.Config{URL: embedded.URL(), Schema: f.DatabaseSchema.Name(), UnsafeDatabase: true, Application: version, Log: log}
	return &Server{Embedded: embedded, config: config, dir: embedded.DataDir()}, nil
}

func open(ctx context.Context, f Flags, version string, log *slog.Logger) (*Server, error) {
	db := &Server{config: store.Config{
		URL: string(f.DatabaseURL), Schema: f.DatabaseSchema.Name(), UnsafeDatabase: f.UnsafeDatabase, Application: version, Log: log,
		MaxConns: int(f.DatabaseMaxConnections),
	}}
	if f.DatabaseURL != "" {
		return db, nil
	}
	dir, err := DataDir(f.DataDir)
	if err != nil {
		return nil, err
	}
	db.dir = dir
	db.Embedded, err = localpg.Start(ctx, localpg.Config{DataDir: dir, BinDir: string(f.PostgresBin), ApplicationAddr: f.ApplicationAddr, Log: log, GuardDisk: true})
	if err != nil {
		return nil, datadir.Explain(dir, err)
	}
	db.config.URL = db.Embedded.URL()
	return db, nil
}

// Migrate brings the schema to the version of this binary. It refuses tables without rows unless InitializeEmptySchema is set.
func (db *Server) Migrate(ctx context.Context) error {
	cfg := db.config
	cfg.AllowPublications, cfg.DumpsExcludeQueen = db.Install.AllowPublications, db.Install.DumpsExcludeQueen
	cfg.InitializeEmptySchema = db.InitializeEmptySchema
	return db.annotate(store.Migrate(ctx, cfg))
}

// Connect opens the connection pools. Call Migrate first.
func (db *Server) Connect(ctx context.Context) (*store.DB, error) {
	pools, err := store.Open(ctx, db.config)
	return pools, db.annotate(err)
}

// annotate prefixes errors from an external database with the flag that selected it.
func (db *Server) annotate(err error) error {
	if err == nil || db.Embedded != nil {
		return err
	}
	return fmt.Errorf("--database-url: %w", err)
}

// Close stops the embedded server, if there is one.
func (db *Server) Close(ctx context.Context) error {
	if db.Embedded == nil {
		return nil
	}
	return db.Embedded.Stop(ctx)
}

// DataDir returns the configured data directory, or the default for the current user.
func DataDir(configured Location) (string, error) {
	if configured != "" {
		return string(configured), nil
	}
	if os.Geteuid() == 0 {
		// PostgreSQL runs as another user, who cannot enter root's home directory.
		return "/var/lib/queen", nil
	}
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "queen"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("no default data directory: %w", errors.Join(err, errors.New("set --data-dir")))
	}
	return filepath.Join(home, ".local", "state", "queen"), nil
}

// Connections is the value of --database-max-connections. Zero means that it is not set.
type Connections int

// UnmarshalText implements encoding.TextUnmarshaler.
func (c *Connections) UnmarshalText(b []byte) error {
	n, err := strconv.Atoi(string(b))
	if err != nil || n < store.MinConns || n > store.ConnsMax {
		return fmt.Errorf("is %q, must be a number from %d to %d", b, store.MinConns, store.ConnsMax)
	}
	*c = Connections(n)
	return nil
}

// Schema is a flag value that holds the name of one schema. Like [Location], it rejects an
// empty value.
type Schema string

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Schema) UnmarshalText(b []byte) error {
	if err := store.CheckSchemaName(string(b)); err != nil {
		return err
	}
	*s = Schema(b)
	return nil
}

// Name returns the schema, or the default if the flag is not set.
func (s Schema) Name() string { return cmp.Or(string(s), store.DefaultSchema) }

// checkURL rejects an unusable --database-url. It warns about parameters and variables that
// other programs obey and Queen does not. Their values can hold passwords and are not logged.
func (f *Flags) checkURL(log *slog.Logger) error {
	if f.DatabaseURL == "" {
		for _, name := range []string{"DATABASE_URL", "PGHOST", "PGSERVICE"} {
			// The output of queen database-url names the embedded server itself.
			if value := os.Getenv(name); value != "" && !strings.HasPrefix(value, "postgresql://"+applicationRole) {
				log.Warn(name + " is set, but Queen uses embedded PostgreSQL; to use that server, set --database-url (QUEEN_DATABASE_URL)")
			}
		}
		return nil
	}
	url, err := pgurl.Parse(string(f.DatabaseURL))
	if err != nil {
		return fmt.Errorf("--database-url: %w", err)
	}
	for _, warning := range url.Warnings(f.DatabaseSchema.Name()) {
		log.Warn("--database-url: " + warning)
	}
	return nil
}
