package model

// StorageConfig is the topic config that selects a storage mode.
const StorageConfig = "queen.storage"

// The storage modes. Without an object store, all act as StorageDatabase.
const (
	StorageDefault  = "default"  // the broker's default
	StorageDatabase = "database" // records stay in PostgreSQL
	StorageTiered   = "tiered"   // old records move to the object store
	StorageDirect   = "direct"   // as tiered, and large writes go straight to the object store
)

// StorageModes lists the values of StorageConfig.
func StorageModes() []string {
	return []string{StorageDefault, StorageDatabase, StorageTiered, StorageDirect}
}
