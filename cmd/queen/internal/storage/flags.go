// Package storage connects the command line to the object store. Embed [ServeFlags] in queen
// serve, and add [Commands] to the kong grammar as queen storage.
package storage

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/queen/broker"
	"queenmq/store/objects"
	"queenmq/store/objects/s3"
)

// StoreFlag selects the object store.
type StoreFlag struct {
	ObjectStore database.Location `env:"QUEEN_OBJECT_STORE" name:"object-store" placeholder:"URL" help:"Object store for records, as file:///DIR or s3://BUCKET/PREFIX. Once a cluster has one, every broker needs it (default: none)."`
}

// OpenStore returns the store without accessing it, or nil if the flag is not set.
func (f *StoreFlag) OpenStore() (store objects.Store, err error) {
	location := strings.TrimSpace(string(f.ObjectStore))
	switch scheme, _, _ := strings.Cut(strings.ToLower(location), ":"); {
	case f.ObjectStore == "":
	case scheme == "s3":
		store, err = s3.Open(location, os.Getenv)
	case scheme == "file":
		store, err = objects.Open(location)
	default:
		err = errors.New("must be file:///DIR or s3://BUCKET/PREFIX")
	}
	if err != nil {
		return nil, fmt.Errorf("--object-store: %w", err)
	}
	return store, nil
}

// ServeFlags holds the storage flags of queen serve.
type ServeFlags struct {
	StoreFlag
	DefaultStorage    string        `env:"QUEEN_DEFAULT_STORAGE" default:"auto" enum:"auto,database,tiered,direct" help:"Storage mode of topics that set none: ${enum}. auto is direct with a file store and tiered with S3."`
	DirectMinBytes    int           `env:"QUEEN_DIRECT_MIN_BYTES" default:"0" placeholder:"BYTES" help:"Smaller writes of direct topics go to PostgreSQL first. 0 is 128 KiB with a file store and 512 KiB with S3."`
	LocalRetention    time.Duration `env:"QUEEN_LOCAL_RETENTION" default:"5m" placeholder:"TIME" help:"Age at which records move to the object store, unless the topic sets local.retention.ms (default: ${default})."`
	ObjectDeleteDelay time.Duration `env:"QUEEN_OBJECT_DELETE_DELAY" default:"1h" placeholder:"TIME" help:"How long an unused object is kept. Older database backups need their own copy of the objects (default: ${default})."`
	ObjectEraseAfter  time.Duration `env:"QUEEN_OBJECT_ERASE_AFTER" default:"168h" placeholder:"TIME" help:"How long deleted records may stay in an object that other records still use, before it is rewritten without them (default: ${default})."`
	MergeAfter        time.Duration `env:"QUEEN_MERGE_AFTER" default:"1m" placeholder:"TIME" help:"Age at which small segments are merged. 0 disables merging (default: ${default})."`
}

// CheckStorage rejects an invalid --object-store, and flags that need one if there is none.
func (f *ServeFlags) CheckStorage(set command.SetFlags) error {
	_, err := f.OpenStore()
	for _, flag := range []string{"default-storage", "direct-min-bytes", "local-retention", "object-delete-delay", "object-erase-after"} {
		err = errors.Join(err, set.Reject(command.Unused{Flag: flag, When: f.ObjectStore == "", Reason: "without --object-store; set it, or remove the flag"}))
	}
	return err
}

// LimitFlag is the storage limit, for queen serve and queen doctor.
type LimitFlag struct {
	MaxStorage int64 `env:"QUEEN_MAX_STORAGE" placeholder:"LIMIT" help:"The most that Queen's tables may take in PostgreSQL, for the whole cluster, such as 50GB, or unlimited. Near it, the largest queues are refused first (default with --database-url: 10GB, or twice their size if that is more)."`
}

// CheckLimit applies the rule of queen serve.
func (f LimitFlag) CheckLimit() error {
	settings := broker.DefaultSettings()
	settings.MaxStorage = f.MaxStorage
	return broker.Config{DatabaseURL: "postgres:///queen", Settings: settings}.Validate()
}
