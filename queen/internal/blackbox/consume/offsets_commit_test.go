//go:build long

package consume_test

import (
	"errors"
	"slices"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
)

// A commit with an unknown outcome reaches the database after the client's next commit.
func TestLateCommitDoesNotOverwriteANewerOne(t *testing.T) { onBothPaths(t, testLateCommit) }

// onBothPaths runs a test whose commits repeat their offset so often that they take the fast path,
// and then the general one.
func onBothPaths(t *testing.T, test func(t *testing.T, repeats int)) {
	t.Parallel()
	for name, repeats := range map[string]int{"fast": 1, "general": groups.FastRowsMax + 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, repeats)
		})
	}
}

func testLateCommit(t *testing.T, repeats int) {
	const group, metadata = "g", "sent only by commits" // background calls name the group too
	l, db := enginetest.OpenThroughProxy(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "t", 2)
	commit := func(partition int32, offset int64) error {
		t.Helper()
		got, err := e.CommitOffsets(t.Context(), group, e.Coordinator(group).Fence,
			slices.Repeat([]queentype.Cursor{{Partition: enginetest.At("t", partition), Offset: offset, Epoch: -1, Metadata: metadata}}, repeats))
		if err != nil {
			return err
		}
		return got[0].Err
	}
	committed := func(partition int32, want int64) {
		t.Helper()
		if got, err := e.FetchOffsets(t.Context(), group, []queentype.PartitionRef{enginetest.At("t", partition)}); err != nil || got[0].Offset != want {
			t.Errorf("partition %d is committed at %+v, %v; want %d", partition, got, err, want)
		}
	}
	for partition := range int32(2) {
		enginetest.AppendBatch(t, e, enginetest.At("t", partition), enginetest.KafkaBatch(t, 10))
		if err := commit(partition, 1); err != nil {
			t.Fatal(err)
		}
		deliver := l.Delay(t, metadata)
		if err := commit(partition, 5); !errors.Is(err, queentype.ErrOutcomeUnknown) {
			t.Fatalf("a commit whose connection is lost: %v, want ErrOutcomeUnknown", err)
		}
		want := int64(5) // without a newer commit, the late commit applies
		if partition == 0 {
			want = 7
			if err := commit(partition, want); err != nil {
				t.Fatal(err)
			}
			committed(partition, want)
		}
		deliver()
		committed(partition, want)
	}
	if err := commit(0, 3); err != nil { // a commit may lower the offset
		t.Fatal(err)
	}
	committed(0, 3)
}
