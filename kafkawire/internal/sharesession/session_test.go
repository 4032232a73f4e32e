package sharesession

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"queenmq/queen/queentype"
)

func refs(numbers ...int32) (ps []queentype.PartitionRef) {
	for _, n := range numbers {
		ps = append(ps, queentype.PartitionRef{Number: n})
	}
	return ps
}

func wantPartitions(t *testing.T, got []queentype.PartitionRef, want ...int32) {
	t.Helper()
	slices.SortFunc(got, func(a, b queentype.PartitionRef) int { return int(a.Number - b.Number) })
	if !slices.Equal(got, refs(want...)) {
		t.Errorf("partitions %v, want %v", got, want)
	}
}

func advance(t *testing.T, set *Set, r Request, want error) *Session {
	t.Helper()
	s, err := set.Advance(r)
	if !errors.Is(err, want) {
		t.Fatalf("epoch %d: %v, want %v", r.Epoch, err, want)
	}
	return s
}

func TestEpochsOrderRequests(t *testing.T) {
	t.Parallel()
	set := &Set{Budget: NewBudget(1, 1)}
	advance(t, set, Request{Epoch: EpochClose}, ErrNotFound)
	s := advance(t, set, Request{}, nil)
	advance(t, set, Request{Epoch: 1, Group: "other"}, ErrNotFound)
	advance(t, set, Request{Epoch: 1}, nil)
	for _, epoch := range []int32{1, 3, -2} {
		advance(t, set, Request{Epoch: epoch}, ErrEpoch)
	}
	s.nextEpoch = math.MaxInt32
	advance(t, set, Request{Epoch: math.MaxInt32}, nil)
	advance(t, set, Request{Epoch: 1}, nil)
	set.Close(advance(t, set, Request{Epoch: EpochClose}, nil))
	advance(t, set, Request{Epoch: 2}, ErrNotFound)
}

func TestSessionRemembersWhereItMayHoldLocks(t *testing.T) {
	t.Parallel()
	set := &Set{Budget: NewBudget(1, 10)}
	s := advance(t, set, Request{Add: refs(0, 1, 2, 2)}, nil)
	s.Acquired(refs(0)[0])
	wantPartitions(t, advance(t, set, Request{Epoch: 1, Add: refs(0, 3), Forget: refs(0, 1, 9)}, nil).Fetching, 2, 3)
	s.Acquired(refs(2)[0])
	wantPartitions(t, advance(t, set, Request{Add: refs(4)}, nil).Fetching, 4)
	wantPartitions(t, set.Close(s), 0, 2, 4)
}

func TestLimits(t *testing.T) {
	t.Parallel()
	budget := NewBudget(2, 3)
	a, b := &Set{Budget: budget}, &Set{Budget: budget}
	first := advance(t, a, Request{Add: refs(0, 1)}, nil)
	advance(t, b, Request{Add: refs(0, 1)}, ErrLimit)
	advance(t, b, Request{Add: refs(0)}, nil)
	advance(t, b, Request{Member: "third"}, ErrLimit)
	grow := Request{Epoch: 1, Add: refs(1, 2)}
	advance(t, b, grow, ErrLimit)
	a.Close(first)
	advance(t, b, grow, nil)
	advance(t, b, Request{Member: "third"}, nil)

	set := &Set{Budget: NewBudget(math.MaxInt32, math.MaxInt32)}
	var huge Request
	for n := range int32(connectionPartitionsMax + 1) {
		huge.Add = append(huge.Add, queentype.PartitionRef{Number: n})
	}
	advance(t, set, huge, ErrLimit)
	for i := range connectionSessionsMax {
		advance(t, set, Request{Member: fmt.Sprint(i)}, nil)
	}
	advance(t, set, Request{}, ErrLimit)
}
