//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestAddedPartitionsAreVisibleOnEveryBroker(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", 2)
	enginetest.AppendBatch(t, other, enginetest.At("t", 1), enginetest.KafkaBatch(t, 1))
	f := func(count int, validate bool, want int, is error) {
		t.Helper()
		q, err := e.AddPartitions(t.Context(), "t", count, validate)
		if !errors.Is(err, is) || is == nil && q.Partitions != want {
			t.Fatalf("to %d (validate %v): %d partitions, %v; want %d, %v", count, validate, q.Partitions, err, want, is)
		}
	}
	f(2, false, 0, queentype.ErrInvalidPartitions)
	f(1, true, 0, queentype.ErrInvalidPartitions)
	f(-1, false, 0, queentype.ErrInvalidPartitions)
	f(5, true, 2, nil)
	f(5, false, 5, nil)
	f(5, false, 0, queentype.ErrInvalidPartitions)
	// Another broker finds the new partitions on first use.
	for i := range int32(5) {
		enginetest.AppendBatch(t, other, enginetest.At("t", i), enginetest.KafkaBatch(t, 1))
	}
	if got, _, err := e.Partitions(t.Context(), "t", 0, 0); err != nil || len(got) != 5 || got[1].LogEnd != 2 || got[4].LogEnd != 1 || got[4].Name != "4" {
		t.Fatalf("partitions %+v, %v", got, err)
	}
	page := func(from, limit int, want []int32, wantNext int) {
		t.Helper()
		got, next, err := e.Partitions(t.Context(), "t", from, limit)
		var numbers []int32
		for _, p := range got {
			numbers = append(numbers, int32(p.Number))
		}
		if err != nil || next != wantNext || !slices.Equal(numbers, want) {
			t.Fatalf("page from %d of %d: %v, next %d, %v; want %v, %d", from, limit, numbers, next, err, want, wantNext)
		}
	}
	page(0, 2, []int32{0, 1}, 2)
	page(2, 3, []int32{2, 3, 4}, 0)
	page(4, 0, []int32{4}, 0)
	page(5, 2, nil, 0)
	page(math.MaxInt32, 2, nil, 0)
	if _, err := e.AddPartitions(t.Context(), "absent", 5, false); !errors.Is(err, queentype.ErrUnknownQueue) {
		t.Fatalf("unknown queue: %v", err)
	}
	enginetest.PushOne(t, e, "native", "a")
	if _, err := e.AddPartitions(t.Context(), "native", 5, false); !errors.Is(err, queentype.ErrInvalidRequest) {
		t.Fatalf("a native queue: %v", err)
	}
}

func TestQueueLabelsAreOptions(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	ns, task := "billing", "invoice"
	f := func(p queentype.OptionsPatch, wantNS, wantTask string) {
		t.Helper()
		if _, err := e.Configure(t.Context(), "q", p); err != nil {
			t.Fatal(err)
		}
		all, err := other.AllQueues(t.Context())
		if err != nil || len(all) != 1 || all[0].Options.Namespace != wantNS || all[0].Options.Task != wantTask {
			t.Errorf("after %+v: %+v, %v; want %q and %q", p, all, err, wantNS, wantTask)
		}
	}
	f(queentype.OptionsPatch{Namespace: &ns, Task: &task}, ns, task)
	f(queentype.OptionsPatch{Merge: true}, ns, task)
	f(queentype.OptionsPatch{Task: &task}, "", task)
	f(queentype.OptionsPatch{}, "", "")
	bad := "a\nb"
	for _, p := range []queentype.OptionsPatch{{Namespace: &bad}, {Task: &bad}} {
		if _, err := e.Configure(t.Context(), "q", p); !errors.Is(err, queentype.ErrInvalidName) {
			t.Errorf("%+v: %v, want ErrInvalidName", p, err)
		}
	}
}

// The cached list reflects every acknowledged change.
func TestAllQueuesIsNeverStale(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	names := func(e *enginetest.Broker) (out []string) {
		t.Helper()
		all, err := e.AllQueues(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, q := range all {
			out = append(out, fmt.Sprintf("%s %d %d", q.Name, q.Partitions, q.Options.RetentionMs))
		}
		return out
	}
	check := func(want ...string) {
		t.Helper()
		for i, e := range []*enginetest.Broker{a, b, a} {
			if got := names(e); !slices.Equal(got, want) {
				t.Errorf("broker %d lists %v, want %v", i, got, want)
			}
		}
	}
	check()
	enginetest.CreateTopic(t, a, "t", 1)
	check("t 1 604800000")
	if _, err := b.AddPartitions(t.Context(), "t", 2, false); err != nil {
		t.Fatal(err)
	}
	check("t 2 604800000")
	enginetest.PushOne(t, b, "q", "")
	check("q 1 -1", "t 2 604800000")
	ms := int64(5)
	if _, err := a.Configure(t.Context(), "q", queentype.OptionsPatch{Merge: true, RetentionMs: &ms}); err != nil {
		t.Fatal(err)
	}
	check("q 1 5", "t 2 604800000")
	if _, err := b.DeleteQueue(t.Context(), queentype.QueueRef{Name: "t"}); err != nil {
		t.Fatal(err)
	}
	check("q 1 5")
}

func TestQueuesHasTheOptionsThatAnotherBrokerHasSet(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	stale := enginetest.Open(t, storetest.Open(t, e.DB))
	enginetest.PushOne(t, stale, "q", "a")
	setLease := func(seconds int) {
		e.Must(enginetest.ErrorOf(e.Configure(t.Context(), "q", queentype.OptionsPatch{Merge: true, LeaseSeconds: &seconds})))
	}
	setLease(11)
	got, err := stale.CurrentQueue(t.Context(), "q")
	e.Must(err)
	e.Want(got.Options.LeaseSeconds, 11)
	setLease(12)
	poll.Until(t, "a lookup finds the change without a refresh", func() bool {
		return enginetest.LookUpQueue(t, stale, "q").Queue.Options.LeaseSeconds == 12
	})
}
