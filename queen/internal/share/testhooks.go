// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package share

// SetWholeFrom sets the number of partitions from which a queue's pops try store.DB.LeaseWhole.
func (svc *Service) SetWholeFrom(n int) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.wholeFrom = n
}

// Forget drops the unused partitions from memory, as the passing of time would.
func (svc *Service) Forget() { svc.dropUnused(0) }
