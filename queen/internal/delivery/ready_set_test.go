package delivery

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/catalog"
)

// BenchmarkTick measures one scanTick with many selections, each with a parked pop and a
// lease.
func BenchmarkTick(b *testing.B) {
	for _, n := range []int{100, 1000, 10_000, 20_000} {
		b.Run(fmt.Sprint("sets=", n), func(b *testing.B) {
			rs := NewReadySet()
			for i := range n {
				s, _, err := rs.enter(popKey{queue: "q", group: fmt.Sprint("group-", i)}, popStart{})
				if err != nil {
					b.Fatal(err)
				}
				s.scanned.at = time.Now().Add(time.Hour)
				rs.deferFor(s, &catalog.Partition{ID: 1, Queue: &catalog.Queue{}}, time.Hour)
				rs.park(s, &popWaiter{wake: make(chan struct{}, 1)})
			}
			for b.Loop() {
				now := time.Now()
				for range scanTick / popTick {
					rs.tick(now)
				}
				rs.due(now, scanIntervalAlone, 0)
			}
		})
	}
}
