package delivery

import (
	"testing"

	"queenmq/queen/internal/catalog"
)

func TestCompletedPartitionIsNotClaimedAgain(t *testing.T) {
	t.Parallel()
	p := &catalog.Partition{} // without watermarks
	if !hasMore(p, 2, 3) || hasMore(p, 3, 3) || !hasMore(p, 3, 0) {
		t.Error("want more messages only below the end that the claim found, if it found one")
	}
}
