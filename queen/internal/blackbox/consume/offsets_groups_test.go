//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestGroupsAreListedAndDeleted(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 2)
	enginetest.CreateTopic(t, e, "gone", 1)
	commit := func(group, queue string, partition int32) {
		t.Helper()
		got, err := e.CommitOffsets(t.Context(), group, e.Coordinator(group).Fence, []queentype.Cursor{{Partition: enginetest.At(queue, partition), Offset: 5, Epoch: -1}})
		if err != nil || got[0].Err != nil {
			t.Fatal(err, got)
		}
	}
	commit("b", "t", 0)
	commit("b", "t", 1)
	commit("a", "t", 1)
	commit("of the deleted", "gone", 0)
	if _, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: "gone"}); err != nil {
		t.Fatal(err)
	}
	enginetest.PushOne(t, e, "n", "1")
	leased := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "n", Group: "native", Lease: time.Hour})
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "n", Lease: time.Hour}) // the default group
	wantGroups := func(want ...string) {
		t.Helper()
		if got, err := e.Groups(t.Context()); err != nil || !slices.Equal(got, want) {
			t.Fatalf("groups %q, %v; want %q", got, err, want)
		}
	}
	wantGroups("a", "b", "native")
	offsets := func(group string) (out []string) {
		t.Helper()
		cs, err := e.FetchOffsets(t.Context(), group, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range cs {
			out = append(out, fmt.Sprint(c.Partition.Queue.Name, "/", c.Partition.Number))
		}
		return out
	}
	errs, err := e.DeleteOffsets(t.Context(), "b", e.Coordinator("b").Fence, []queentype.PartitionRef{enginetest.At("t", 1), enginetest.At("t", 9), enginetest.At("none", 0), enginetest.At("n", 0)})
	if err != nil || errs[0] != nil || !errors.Is(errs[1], queentype.ErrUnknownPartition) || !errors.Is(errs[2], queentype.ErrUnknownQueue) || errs[3] != nil {
		t.Fatalf("%v, %v", errs, err)
	}
	if got := offsets("b"); !slices.Equal(got, []string{"t/0"}) {
		t.Fatalf("remaining offsets: %q", got)
	}
	if got := offsets("a"); !slices.Equal(got, []string{"t/1"}) {
		t.Fatalf("remaining offsets of another group: %q", got)
	}
	if err := e.DeleteGroup(t.Context(), "native", e.Coordinator("native").Fence); !errors.Is(err, queentype.ErrGroupNotEmpty) {
		t.Fatalf("with a lease: %v", err)
	}
	enginetest.AckAll(t, e, leased, queentype.AckCompleted)
	for _, name := range []string{"native", "b"} {
		if err := e.DeleteGroup(t.Context(), name, e.Coordinator(name).Fence); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := e.DeleteGroup(t.Context(), name, e.Coordinator(name).Fence); !errors.Is(err, queentype.ErrUnknownGroup) {
			t.Fatalf("%s again: %v", name, err)
		}
	}
	wantGroups("a")
	// A native group starts over at the log's start.
	if got := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "n", Group: "native"}); len(got.Messages) != 1 || got.Messages[0].Offset != 0 {
		t.Fatalf("%+v, want the first message again", got.Messages)
	}
}
