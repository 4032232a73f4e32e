//go:build long

package chaos

import (
	"context"
	"math/rand/v2"
	"sync"
)

// storageLimitFlag is never reached by the workloads.
const storageLimitFlag = "--max-storage=1TB"

// addStorageLimitFault lowers the stored limit, which all brokers then obey. When its row is deleted, they declare their own again.
func (s *scenario) addStorageLimitFault() {
	var reached sync.Mutex
	s.faults = append(s.faults, Fault{"the storage limit is reached", func(ctx context.Context, r *rand.Rand) error {
		reached.Lock()
		defer reached.Unlock()
		const lower = "UPDATE queen.storage_limit SET max_bytes = 1 RETURNING refuses_all"
		var refuses bool
		for !refuses && wait(ctx, r, s.longest/4) {
			if conn, err := s.site.connect(ctx); err == nil { // another fault may keep it from connecting
				_ = conn.QueryRow(ctx, lower).Scan(&refuses)
				_ = conn.Close(ctx)
			}
		}
		s.outlast(ctx, r)
		return s.eventually(func() error { return s.exec("DELETE FROM queen.storage_limit") })
	}})
}
