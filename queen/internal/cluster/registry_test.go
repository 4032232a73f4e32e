package cluster

import (
	"testing"

	"queenmq/store"
)

// Each partition has one maintainer. The load is even, and a partition moves only when its
// broker leaves.
func TestMaintenanceIsSpreadAcrossBrokers(t *testing.T) {
	t.Parallel()
	maintainer := func(partition int64, ids ...int32) (maintainer int32) {
		t.Helper()
		var live []store.BrokerRow
		for _, id := range ids {
			live = append(live, store.BrokerRow{ID: id})
		}
		for _, id := range ids {
			b := &Registry{self: id, live: live}
			if b.Maintains(partition) {
				if maintainer != 0 {
					t.Fatalf("partition %d is taken by %d and %d", partition, maintainer, id)
				}
				maintainer = id
			}
		}
		if maintainer == 0 {
			t.Fatalf("no broker maintains partition %d", partition)
		}
		return maintainer
	}
	share := map[int32]int{}
	for partition := range int64(3000) {
		of := maintainer(partition, 1, 2, 3)
		share[of]++
		if now := maintainer(partition, 1, 3); of != 2 && now != of {
			t.Fatalf("partition %d moves from %d to %d when broker 2 leaves", partition, of, now)
		}
	}
	for id, n := range share {
		if n < 800 || n > 1200 {
			t.Errorf("broker %d takes %d of 3000", id, n)
		}
	}
	if b := (&Registry{self: 7}); !b.Maintains(1) {
		t.Error("a broker with a late heartbeat maintains no partition")
	}
}
