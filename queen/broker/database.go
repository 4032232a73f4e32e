package broker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"queenmq/store"
	"queenmq/store/datadir"
	"queenmq/store/delay"
	"queenmq/store/fileowner"
	"queenmq/store/pgurl"
)

// Database is a PostgreSQL server that the broker owns, such as a *localpg.Server. See
// Config.StartDatabase.
type Database interface {
	URL() string           // the connection URL
	Done() <-chan struct{} // closed when the server has stopped permanently
	Err() error            // why it stopped, once Done is closed; nil after Stop
	Stop(context.Context) error
}

// startDatabase starts the broker's own server, and fails the broker if that server exits.
func (b *Broker) startDatabase(ctx context.Context) (url string, err error) {
	postgres, err := b.cfg.StartDatabase(ctx, b.metrics)
	if err != nil {
		return "", err
	}
	b.onClose("database", postgres.Stop)
	b.running.Go(func() {
		select {
		case <-postgres.Done():
			if err := postgres.Err(); err != nil {
				b.fail(fmt.Errorf("database: %w", err))
			}
		case <-b.closed:
		}
	})
	return postgres.URL(), nil
}

// useExternalDatabase checks the URL and locks the data directory. It does not connect.
func (b *Broker) useExternalDatabase() error {
	url, err := pgurl.Parse(b.cfg.DatabaseURL)
	if err != nil {
		return fmt.Errorf("--database-url: %w", err)
	}
	for _, warning := range url.Warnings(b.cfg.DatabaseSchema) {
		b.log.Warn("--database-url: " + warning)
	}
	unlock := func() error { return nil }
	if dir := b.cfg.DataDir; dir != "" {
		unlock, err = lockDataDir(dir)
		if err != nil {
			return datadir.Explain(dir, err)
		}
	}
	b.onClose("database", func(context.Context) error { return unlock() })
	return nil
}

// lockDataDir creates and locks a data directory. Two brokers sharing it would have the same ID
// and evict each other.
func lockDataDir(dir string) (unlock func() error, err error) {
	_, err = os.Stat(dir)
	if err != nil {
		err = os.MkdirAll(dir, 0o700)
		if err == nil {
			err = fileowner.Inherit(dir)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	return datadir.Lock(dir)
}

// connect migrates the schema and opens the connection pools.
func (b *Broker) connect(ctx context.Context, url string, deadline time.Time) (db *store.DB, err error) {
	cfg := store.Config{
		URL: url, Schema: b.cfg.DatabaseSchema, MaxConns: b.cfg.DatabaseMaxConnections,
		UnsafeDatabase: b.cfg.UnsafeDatabase, AllowPublications: b.cfg.AllowPublications, DumpsExcludeQueen: b.cfg.DumpsExcludeQueen,
		Application: b.cfg.Version, Log: b.log,
	}
	if err := b.retryUnavailable(ctx, deadline, func() (err error) {
		err = store.Migrate(ctx, cfg)
		if err == nil {
			db, err = store.Open(ctx, cfg)
		}
		if err != nil && b.cfg.DatabaseURL != "" {
			return fmt.Errorf("--database-url: %w", err)
		}
		return err
	}); err != nil {
		return nil, err
	}
	b.onClose("connections", func(context.Context) error { db.Close(); return nil })
	return db, nil
}

// databaseRetry is the delay between attempts to reach the database at startup.
const databaseRetry = 500 * time.Millisecond

// retryUnavailable retries a startup step while the database is unavailable, for example
// because it is starting, restarting or failing over. The step must be idempotent.
func (b *Broker) retryUnavailable(ctx context.Context, deadline time.Time, step func() error) error {
	for logged := false; ; logged = true {
		err := step()
		if err == nil || !errors.Is(err, store.ErrUnavailable) && !errors.Is(err, store.ErrOutcomeUnknown) || time.Now().After(deadline) {
			return err
		}
		if !logged {
			b.log.Warn("waiting for the database", "for", time.Until(deadline).Round(time.Second), "error", err)
		}
		delay.Sleep(ctx, databaseRetry)
		if ctx.Err() != nil {
			return errors.Join(context.Cause(ctx), err)
		}
	}
}
