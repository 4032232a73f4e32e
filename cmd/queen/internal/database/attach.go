package database

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"queenmq/store"
	"queenmq/store/datadir"
	"queenmq/store/localpg"
)

// ExistingDataDir returns the absolute path of a data directory that holds an embedded
// database. It keeps tools from creating a new database in a mistyped directory.
func ExistingDataDir(configured Location) (string, error) {
	dir, err := DataDir(configured)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(filepath.Join(dir, "pg", "PG_VERSION")); err != nil {
		return "", fmt.Errorf("no embedded database in %s: %w; set --data-dir to an existing data directory, and run as its owner", dir, err)
	}
	return filepath.Abs(dir)
}

// Attach calls use with an existing database, whether or not a broker is running. If
// embedded PostgreSQL is stopped, it runs for the duration of the call. Nothing is migrated.
func Attach(ctx context.Context, f Flags, version string, log *slog.Logger, use func(store.Config) error) error {
	if err := f.checkURL(log); err != nil {
		return err
	}
	cfg := store.Config{URL: string(f.DatabaseURL), Schema: f.DatabaseSchema.Name(), Application: version, MaxConns: int(f.DatabaseMaxConnections)}
	if cfg.URL != "" {
		return use(cfg)
	}
	dir, err := ExistingDataDir(f.DataDir)
	if err != nil {
		return err
	}
	cfg.URL, err = localpg.URLOf(dir)
	if err == nil {
		return use(cfg)
	}
	if !errors.Is(err, localpg.ErrNotRunning) {
		return datadir.Explain(dir, err)
	}
	db, err := open(ctx, f, version, log)
	if err != nil {
		return err
	}
	err = use(db.config)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return errors.Join(err, db.Close(ctx))
}
