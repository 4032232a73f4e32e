package benchcmd

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/google/uuid"

	"queenmq/cmd/queen/internal/database"
	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// localEngine is an in-process engine without listeners, on a temporary PostgreSQL server.
type localEngine struct {
	engine  *queen.Engine
	dataDir string

	dir      string // removed at the end
	database *database.Server
	db       *store.DB
}

// startEngine starts PostgreSQL in a temporary directory and opens an engine on it.
func startEngine(ctx context.Context, version string, log *slog.Logger) (_ *localEngine, err error) {
	o := &localEngine{}
	o.dir, err = newTempDir()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, o.stop(ctx))
		}
	}()
	o.dataDir = filepath.Join(o.dir, "data")
	o.database, err = database.Open(ctx, database.Flags{DataDir: database.Location(o.dataDir)}, version, log)
	if err != nil {
		return nil, err
	}
	if err := o.database.Migrate(ctx); err != nil {
		return nil, err
	}
	o.db, err = o.database.Connect(ctx)
	if err != nil {
		return nil, err
	}
	o.engine, err = queen.Open(ctx, queen.Config{
		DB: o.db, Log: log,
		Broker: queentype.BrokerConfig{ID: -1, Instance: uuid.New(), Host: "127.0.0.1", Port: 1, Version: version}, // the address is unused
	})
	return o, err
}

// stop closes the engine and the database, and removes the directory.
func (o *localEngine) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	var errs []error
	if o.engine != nil {
		errs = append(errs, o.engine.Close(ctx))
	}
	if o.db != nil {
		o.db.Close()
	}
	if o.database != nil {
		errs = append(errs, o.database.Close(ctx))
	}
	return errors.Join(append(errs, os.RemoveAll(o.dir))...)
}
