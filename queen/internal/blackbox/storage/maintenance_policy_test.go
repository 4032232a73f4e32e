//go:build long

package storage_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestRetentionNeedsTheDeletePolicy(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	for rule, set := range map[string]func(*queentype.QueueOptions){
		"groups": func(o *queentype.QueueOptions) { o.RetentionGroups, o.WorkerGroups = []string{"g"}, []string{"g"} },
		"time":   func(o *queentype.QueueOptions) { o.RetentionMs = 0 },
		"size":   func(o *queentype.QueueOptions) { o.RetentionBytes = 0 },
	} {
		for _, policy := range []struct{ compact, expire bool }{{true, false}, {false, false}, {true, true}} {
			topic := fmt.Sprint(rule, "-", policy.compact, "-", policy.expire)
			enginetest.CompactedTopic(t, l.Broker, topic, set, func(o *queentype.QueueOptions) { o.CleanupCompact, o.CleanupDelete = policy.compact, policy.expire })
			enginetest.AppendPairs(t, l.Broker, topic, enginetest.KeyValue("k", "only"))
			enginetest.AckAll(t, l.Broker, enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: topic, Group: "g"}), queentype.AckCompleted)
			l.Must(l.Retention.RetainOnce(t.Context()))
			if deleted := logStart(t, l.Broker, enginetest.At(topic, 0)) > 0; deleted != policy.expire {
				t.Errorf("retention by %s with %+v: deleted is %t", rule, policy, deleted)
			}
		}
	}
}

func TestCompactionSparesTheNewestRecords(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	size := len(enginetest.PairsBatch(t, logtest.CodecNone, enginetest.KeyValue("k", "0")))
	cases := []struct {
		configs map[string]string
		lagMs   int64
		kept    [3]int // at once, after 31 minutes, and after 62
	}{
		{kept: [3]int{10, 10, 2}},
		{configs: map[string]string{"segment.ms": "1800000"}, kept: [3]int{10, 2, 2}},
		{configs: map[string]string{"default:segment.ms": "1800000"}, kept: [3]int{10, 2, 2}},
		{configs: map[string]string{"default:segment.ms": "1", "segment.ms": "9223372036854775807"}, kept: [3]int{10, 10, 2}},
		{configs: map[string]string{"segment.bytes": strconv.Itoa(4 * size)}, kept: [3]int{5, 5, 2}},
		{configs: map[string]string{"segment.bytes": "many"}, kept: [3]int{10, 10, 2}}, // only the Go API can store this
		{lagMs: 1_800_000, kept: [3]int{10, 1, 1}},
	}
	for i, c := range cases {
		enginetest.CompactedTopic(t, l.Broker, strconv.Itoa(i), func(o *queentype.QueueOptions) {
			o.Configs = c.configs
			if c.lagMs > 0 {
				o.CompactionLagMaxMs = c.lagMs
			}
		})
		for n := range 10 {
			enginetest.AppendPairs(t, l.Broker, strconv.Itoa(i), enginetest.KeyValue("k", strconv.Itoa(n)))
		}
	}
	for step := range 3 {
		enginetest.CompactNow(t, l.Broker)
		for i, c := range cases {
			if got := enginetest.Contents(t, l.Broker, strconv.Itoa(i)); len(got) != c.kept[step] {
				t.Errorf("%+v, step %d: the log holds %q", c, step, got)
			}
		}
		storetest.NewClock(t, l.DB).Advance(31 * time.Minute)
	}
}

func TestRetentionCountsFromTheLaterOfRecordAndStorageTime(t *testing.T) {
	t.Parallel()
	for _, merged := range []bool{false, true} {
		l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
		enginetest.CreateTopic(t, l.Broker, "q", 1)
		write := func(ahead ...time.Duration) {
			for _, d := range ahead {
				batch, _ := segment.AppendNative(nil, []*queentype.Message{{Value: []byte("v")}}, time.Now().Add(d), 1<<20)
				enginetest.AppendBatch(t, l.Broker, enginetest.At("q", 0), batch)
			}
		}
		write(-time.Hour, 30*time.Minute, -time.Hour)
		l.Age()
		want := "1 2 3"
		if merged {
			l.Merge()
			want = "2 3"
		}
		write(-time.Hour) // an old record that was stored just now
		l.Exec(`UPDATE queues SET retention_ms = 300000`)
		l.Must(l.Retention.RetainOnce(t.Context()))
		l.Want(l.Rows(), want)

		// Later rows inherit the future max_timestamp, but must not wait for a deleted record.
		l.DeleteBefore(2)
		l.Want(l.Rows(), "3")
	}
}
