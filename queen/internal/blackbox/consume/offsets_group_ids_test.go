//go:build long

package consume_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestKafkaGroupIDsFollowKafkasRules(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 10))
	ids := []string{"", "\x01", "a\x00^@", "a\x00\x00", "a^@^@", "__kafka_group:x^", strings.Repeat("\t", 1024), strings.Repeat("g", 250)}
	slices.Sort(ids)
	for i, id := range ids {
		if got, err := e.CommitOffsets(ctx, id, e.Coordinator(id).Fence, []queentype.Cursor{{Partition: enginetest.At("t", 0), Offset: int64(i), Epoch: -1}}); err != nil || got[0].Err != nil {
			t.Fatalf("commit of %.20q: %v, %v", id, got, err)
		}
	}
	if got, err := e.Groups(ctx); err != nil || !slices.Equal(got, ids) {
		t.Errorf("groups: %.20q, %v", got, err)
	}
	var old []string
	err := e.OldOffsets(ctx, 0, func(id string) error { old = append(old, id); return nil })
	slices.Sort(old)
	if err != nil || !slices.Equal(old, ids) {
		t.Errorf("groups with old offsets: %.20q, %v", old, err)
	}
	if err := e.GroupsSeen(ctx, ids, 0); err != nil {
		t.Error(err)
	}
	if err := e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: "", Queue: "t"}); !errors.Is(err, queentype.ErrUnknownGroup) {
		t.Errorf("HTTP consumers without a group share offsets with a Kafka group: %v", err)
	}
	for i, id := range ids {
		if got, err := e.FetchOffsets(ctx, id, nil); err != nil || len(got) != 1 || got[0].Offset != int64(i) {
			t.Errorf("offsets of %.20q: %v, %v; want %d", id, got, err, i)
		}
		switch i % 4 {
		case 0:
			err = e.DeleteGroup(ctx, id, e.Coordinator(id).Fence)
		case 1:
			_, err = e.DeleteOffsets(ctx, id, e.Coordinator(id).Fence, []queentype.PartitionRef{enginetest.At("t", 0)})
		case 2:
			_, err = e.ExpireOffsets(ctx, id, e.Coordinator(id).Fence, queentype.Expiry{Live: true})
		case 3:
			name, _ := queentype.StoredGroupName(id)
			err = e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: name, Queue: "t"})
		}
		if has, hasErr := e.HasPositions(ctx, id); has || err != nil || hasErr != nil {
			t.Errorf("delete %.20q: %v; offsets remain: %v, %v", id, err, has, hasErr)
		}
	}
	for _, id := range []string{"\xff", strings.Repeat("g", 1025)} {
		if _, err := e.FetchOffsets(ctx, id, nil); !errors.Is(err, queentype.ErrInvalidGroup) {
			t.Errorf("%.20q: %v, want queen.ErrInvalidGroup", id, err)
		}
	}
}
