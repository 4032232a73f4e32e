package writer

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"queenmq/queen/internal/catalog"
)

// Only the first failure of a pass is waited for, and a failed partition gets no later rows.
func TestPassHoldsBackOnlyFailedPartitions(t *testing.T) {
	t.Parallel()
	var calls []string
	store := func(shares []*PartitionShare, wait bool) {
		var ids []int64
		for _, s := range shares {
			ids, s.Err = append(ids, s.Partition.ID), nil
			if s.Partition.ID%2 == 0 {
				s.Err = errLocked
			}
		}
		calls = append(calls, fmt.Sprint(ids, wait))
	}
	var p PublishPass
	storeBatch := func(ids ...int64) bool {
		var shares []*PartitionShare
		for _, id := range ids {
			shares = append(shares, &PartitionShare{Partition: &catalog.Partition{ID: id}})
		}
		return PublishBatch(&p, shares, store, func(s *PartitionShare) bool { return s.Partition.ID != 6 })
	}
	goOn := []bool{storeBatch(1, 2, 4), storeBatch(2, 4), storeBatch(1, 2, 6, 8)}
	if want := []bool{true, true, false}; !slices.Equal(goOn, want) {
		t.Errorf("the batches returned %v, want %v", goOn, want)
	}
	if want := []string{"[1 2 4] false", "[2] true", "[4] false", "[1 6 8] false", "[6] false"}; !slices.Equal(calls, want) {
		t.Errorf("calls %q, want %q", calls, want)
	}
	if p.Batches != 2 || !errors.Is(p.Err, errLocked) {
		t.Errorf("%d batches and error %v, want 2 and a locked partition", p.Batches, p.Err)
	}
}
