//go:build long

package storage_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestLeaderEpochZeroDoesNotRewindAConsumer(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 7))
	end := queentype.EpochEnd{Epoch: 0, EndOffset: 7}
	got, err := e.EpochEnds(t.Context(), []queentype.EpochQuery{{Partition: enginetest.At("t", 0), CurrentEpoch: -1, Epoch: 0}})
	if err != nil || got[0].End != end {
		t.Errorf("%+v, %v; want %+v", got, err, end)
	}
	if r := enginetest.ReadPartition(t, e, queentype.ReadItem{Partition: enginetest.At("t", 0), Offset: 5}, 0); r.Diverging != nil || len(r.Batches) != 1 {
		t.Errorf("fetch at 5: diverging at %+v, %d batches; want one batch", r.Diverging, len(r.Batches))
	}
	if r := enginetest.ReadPartition(t, e, queentype.ReadItem{Partition: enginetest.At("t", 0), Offset: 8}, 0); r.Diverging == nil || *r.Diverging != end {
		t.Errorf("fetch at 8: diverging at %+v, want %+v", r.Diverging, end)
	}
}
