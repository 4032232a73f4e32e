package consume_test

import (
	"errors"
	"slices"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestLateCommitDoesNotUndoASeekOrADeletion(t *testing.T) {
	onBothPaths(t, testLateCommitAfterReset)
}

func testLateCommitAfterReset(t *testing.T, repeats int) {
	proxy, db := enginetest.OpenThroughProxy(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", 1)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 10))
	ctx, refs := t.Context(), []queentype.PartitionRef{enginetest.At("t", 0)}
	for _, c := range []struct {
		group string
		reset func(group string) error
		want  int64
	}{
		{"group that seeks", func(g string) error {
			return enginetest.ErrorOf(other.Seek(ctx, g, "t", "", queentype.SeekTo{Start: true}))
		}, 0},
		{"group deleted", func(g string) error { return e.DeleteGroup(ctx, g, store.Fence{}) }, -1},
		{"group deleted from a queue", func(g string) error {
			return other.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: g, Queue: "t"})
		}, -1},
		{"group whose offsets are deleted", func(g string) error { return enginetest.ErrorOf(e.DeleteOffsets(ctx, g, store.Fence{}, refs)) }, -1},
	} {
		commit := func(offset int64) error {
			cursor := queentype.Cursor{Partition: refs[0], Offset: offset, Epoch: -1, Metadata: "only in a commit"}
			return enginetest.ErrorOf(e.CommitOffsets(ctx, c.group, store.Fence{}, slices.Repeat([]queentype.Cursor{cursor}, repeats)))
		}
		expect := func(when string, err error, want int64) {
			t.Helper()
			got, fetchErr := e.FetchOffsets(ctx, c.group, refs)
			err = errors.Join(err, fetchErr)
			if err != nil {
				t.Fatalf("%s, %s: %v", c.group, when, err)
			}
			if got[0].Offset != want {
				t.Errorf("%s, %s: offset %d, want %d", c.group, when, got[0].Offset, want)
			}
		}
		expect("after the first commit", commit(3), 3)
		deliver := proxy.Delay(t, "only in a commit") // background calls name the group too
		if err := commit(5); !errors.Is(err, queentype.ErrOutcomeUnknown) {
			t.Fatalf("commit on a lost connection: %v, want ErrOutcomeUnknown", err)
		}
		expect("after the reset", c.reset(c.group), c.want)
		deliver()
		expect("after the late commit", nil, c.want)
		expect("after a new commit", commit(7), 7)
	}
}
