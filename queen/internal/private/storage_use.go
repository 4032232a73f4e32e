package private

import (
	"slices"

	"queenmq/store"
)

// StorageSeen returns a copy of use without the queues that a user may not see. use may be nil.
func StorageSeen(use *store.StorageUse, sees func(queue string) bool) *store.StorageUse {
	if use == nil {
		return nil
	}
	seen := *use
	seen.Largest = slices.DeleteFunc(slices.Clone(use.Largest), func(q store.QueueStorage) bool { return q.Queue != "" && !sees(q.Queue) })
	return &seen
}
