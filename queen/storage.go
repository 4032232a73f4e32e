package queen

import (
	"context"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// StorageConfig is the key of QueueOptions.Configs that selects a storage mode.
const StorageConfig = model.StorageConfig

// The storage modes. See docs/storage.md.
const (
	StorageDefault  = model.StorageDefault
	StorageDatabase = model.StorageDatabase
	StorageTiered   = model.StorageTiered
	StorageDirect   = model.StorageDirect
)

// These errors also match ErrUnavailable, although PostgreSQL works. They affect only some records.
var (
	// ErrObjectStore means that the records are in an object store that this broker cannot read now.
	ErrObjectStore = model.ErrObjectStore
	// ErrNewerSegment means that the records are in a format that only a newer broker can read.
	ErrNewerSegment = model.ErrNewerSegment
)

// StorageModes lists the values of StorageConfig.
func StorageModes() []string { return model.StorageModes() }

// ObjectStoreUsage is documented in package [queentype].
type ObjectStoreUsage = queentype.ObjectStoreUsage

// ObjectStoreStatus is a broker's view of the object store.
type ObjectStoreStatus struct {
	// Usage is an ObjectStoreUsage. In package queentype, this field name would mean another type.
	objectstore.Usage
	Location    string
	DefaultMode string
	Problem     error // nil if the store is writable
	Deletion    store.ObjectDeletion
}

// ObjectStore returns the status of the object store from memory, or nil if there is none.
func (e *Services) ObjectStore() *ObjectStoreStatus {
	if e.objects == nil {
		return nil
	}
	return new(ObjectStoreStatus(e.objects.Status()))
}

// openObjectStore fails if the configured store is not the cluster's.
func (e *Services) openObjectStore(ctx context.Context, cfg Config) (err error) {
	if cfg.ObjectStore == nil {
		_, err = cfg.DB.CheckObjectStore(ctx, nil)
		return err
	}
	e.objects, err = objectstore.Open(ctx, objectstore.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Store: cfg.ObjectStore, Registry: cfg.Registry,
		DefaultMode: cfg.DefaultStorage, DirectBytesMin: cfg.DirectBytesMin,
		DeleteDelay: cfg.ObjectDeleteDelay, EraseAfter: cfg.ObjectEraseAfter, CollectEvery: cfg.StorageEvery, ReadTimeout: cfg.CallTimeout,
	})
	return err
}
