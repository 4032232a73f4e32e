package queentype

import (
	"slices"

	"queenmq/store"
)

// ObjectStoreUsage counts the objects that segments refer to, as of the garbage collector's last
// sweep. queen.ObjectStoreStatus embeds it under the field name Usage.
type ObjectStoreUsage struct{ Objects, LiveBytes int64 }

// StorageSeen returns a copy of use without the queues that a user may not see. use may be nil.
func StorageSeen(use *store.StorageUse, sees func(queue string) bool) *store.StorageUse {
	if use == nil {
		return nil
	}
	seen := *use
	seen.Largest = slices.DeleteFunc(slices.Clone(use.Largest), func(q store.QueueStorage) bool { return q.Queue != "" && !sees(q.Queue) })
	return &seen
}
