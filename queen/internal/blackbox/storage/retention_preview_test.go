//go:build long

package storage_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// The judge is retention itself, and a count of the messages that each group has completed.
func TestAPreviewCountsWhatRetentionThenDeletes(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	var deleting int
	for seed := range uint64(24) {
		random, queue := rand.New(rand.NewPCG(seed, 0)), fmt.Sprint("q", seed)
		enginetest.CreateTopic(t, l.Broker, queue, 2)
		var stored, completed [2]int64
		for i := range 8 {
			p, n := random.IntN(2), 1+random.IntN(3)
			enginetest.PushTo(t, l.Broker, queue, fmt.Sprint(p), n)
			stored[p] += int64(n)
			if random.IntN(2) == 0 {
				got := enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: queue, Partition: fmt.Sprint(p), Batch: 1 + random.IntN(6), AutoAck: true})
				completed[p] += int64(len(got.Messages))
			}
			if i == int(seed%8) {
				l.Exec(`UPDATE log_segments s SET created_at = s.created_at - interval '1h', max_timestamp = max_timestamp - 3600000
					FROM log_partitions p, queues q WHERE p.id = s.partition_id AND q.id = p.queue_id AND q.name = $1`, queue)
			}
		}
		patch := []queentype.OptionsPatch{
			{RetentionMs: new(int64(60_000))},
			{RetentionBytes: new(int64(1 + random.IntN(400)))},
			{DeleteCompleted: new(true)},
			{DeleteCompleted: new(true), RetentionBytes: new(int64(200))},
			{DeleteCompleted: new(true), WorkerGroups: &[]string{"absent"}},
			{RetentionMs: new(int64(60_000)), RetentionDisabled: new(true)},
		}[seed%6]
		patch.Merge, patch.Validate = true, true
		change, err := l.Configure(t.Context(), queue, patch)
		l.Must(err)
		preview, err := l.PreviewRetention(t.Context(), change.Queue.ID, &change.Before, &change.Queue.Options)
		l.Must(err)

		patch.Validate = false
		l.Must(enginetest.ErrorOf(l.Configure(t.Context(), queue, patch)), l.Retention.RetainOnce(t.Context()))
		var deleted, unfinished int64
		for p := range stored {
			start := logStart(t, l.Broker, enginetest.At(queue, int32(p)))
			deleted, unfinished = deleted+start, unfinished+max(start-completed[p], 0)
		}
		if preview.Messages != deleted || preview.Unfinished != unfinished || (preview.Bytes > 0) != (deleted > 0) {
			t.Errorf("seed %d: the preview is %#v, but retention has deleted %d messages, of which %d were unfinished", seed, preview, deleted, unfinished)
		}
		deleting += int(min(deleted, 1))
	}
	if deleting < 10 {
		t.Errorf("only %d changes have deleted anything", deleting)
	}
}

func TestAPreviewCountsWhatOnlyTheFormerWorkersLack(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	l.Must(enginetest.ErrorOf(l.Configure(t.Context(), "q", queentype.OptionsPatch{DeleteCompleted: new(true)})))
	enginetest.PushTo(t, l.Broker, "q", "p", 3)
	enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "q", Group: "sink", Batch: 3, AutoAck: true})
	change, err := l.Configure(t.Context(), "q", queentype.OptionsPatch{WorkerGroups: &[]string{"sink"}, Merge: true, Validate: true})
	l.Must(err)
	preview, err := l.PreviewRetention(t.Context(), change.Queue.ID, &change.Before, &change.Queue.Options)
	if err != nil || preview.Messages != 3 || preview.Unfinished != 3 {
		t.Errorf("the preview is %#v, %v; want 3 messages that the default group has not run", preview, err)
	}
}
