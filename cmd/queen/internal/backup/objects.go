package backup

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/storage"
	"queenmq/store"
	"queenmq/store/objects"
)

// These queries must work on every schema version, because neither command migrates.
var (
	//go:embed store.sql
	storeSQL string
	//go:embed objects.sql
	objectsSQL string
)

// The appendix of a backup starts with the index, a JSON array of recordedStore. Each further
// entry is an object, named SCHEMA/OBJECT.
const (
	indexName      = "queen-objects.json"
	indexBytesMax  = 1 << 20
	objectBytesMax = 1 << 30
)

// stallTimeout ends a read from a hung store, because a waiting backup makes the WAL grow.
const stallTimeout = 2 * time.Minute

// recordedStore is the object store of one installation.
type recordedStore struct {
	Schema   string              `json:"schema"`
	Location string              `json:"location"`
	Identity store.StoreIdentity `json:"identity"`
	Marker   []byte              `json:"marker"` // nil if the backup lacks the objects
}

func (s *recordedStore) isDirectory() bool { return strings.HasPrefix(s.Location, "file:") }

// check returns an error unless a store has this installation's marker.
func (s *recordedStore) check(ctx context.Context, in objects.Store) error {
	ctx, cancel := objects.WithStallTimeout(ctx, stallTimeout)
	defer cancel()
	err := store.ObjectStoreState{StoreIdentity: s.Identity, Recorded: true, Location: s.Location}.Check(ctx, in)
	if errors.Is(err, store.ErrStoreNotOwned) {
		return nil
	}
	return err
}

// openStore opens the store of one of n installations that have one. named reports whether
// --object-store chose it. A bucket that is not named is nil, because its endpoint is not recorded.
func (f *embeddedFlags) openStore(flag database.Location, s *recordedStore, n int) (_ objects.Store, named bool, err error) {
	named = flag != "" && (n == 1 || s.Schema == f.DatabaseSchema.Name())
	if !named {
		flag = ""
		if s.isDirectory() {
			flag = database.Location(s.Location)
		}
	}
	opened, err := (&storage.StoreFlag{ObjectStore: flag}).OpenStore()
	return opened, named, err
}

// recordedStores returns the stores of all installations.
func (f *embeddedFlags) recordedStores(ctx context.Context, cfg store.Config) (all []recordedStore, err error) {
	err = f.eachInstallation(ctx, cfg, func(cfg store.Config) error {
		found, err := query(ctx, cfg.URL, cfg.Schema, storeSQL, pgx.RowTo[recordedStore])
		all = append(all, found...)
		return err
	})
	return all, err
}

// objectRow is a registered object.
type objectRow struct {
	Name   string
	Closed bool     // it can gain no records
	Topics []string // that have records in it
}

func listObjects(ctx context.Context, url, schema string) ([]objectRow, error) {
	return query(ctx, url, schema, objectsSQL, pgx.RowToStructByPos[objectRow])
}

// query returns no rows for a schema that predates object storage.
func query[T any](ctx context.Context, url, schema, sql string, scan pgx.RowToFunc[T]) ([]T, error) {
	cfg, err := pgx.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	cfg.RuntimeParams["search_path"] = pgx.Identifier{schema}.Sanitize()
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	var exists bool
	if err := conn.QueryRow(ctx, `SELECT to_regclass('object_store') IS NOT NULL`).Scan(&exists); err != nil || !exists {
		return nil, err
	}
	rows, _ := conn.Query(ctx, sql) // CollectRows returns the error
	return pgx.CollectRows(rows, scan)
}

func (o objectRow) missingFrom(s objects.Store) string {
	return fmt.Sprintf("missing: object %s of %s, with records of the topics %q", o.Name, s, o.Topics)
}
