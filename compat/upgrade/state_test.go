//go:build long

package upgrade

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
)

// state is the client-side state of work begun against the released broker.
type state struct {
	leased     any // messages of queue jobs, of which the second is acknowledged
	producerID int64
	level3     *level3State // nil for an earlier release
	level4     *level4State // likewise
	level5     *level5State
	level6     *level6State
	schema69   *schema69State
	level7     *level7State
	level8     *level8State
}

// storeState fills every table of the released schema through the broker's APIs. A running
// broker leaves nothing in outbox_pending.
func storeState(t *testing.T, r release, n node, db database) state {
	t.Helper()
	s := state{producerID: storeKafkaState(t, n), leased: storeHTTPState(t, n)}
	if r.featureLevel >= 3 {
		s.level3 = storeLevel3State(t, r, n, db)
	}
	if r.featureLevel >= 4 {
		s.level4 = storeLevel4State(t, n)
	}
	if r.featureLevel >= 5 {
		s.level5 = storeLevel5State(t, n, db)
	}
	if r.featureLevel >= 6 {
		s.level6 = storeLevel6State(t, r, n)
	}
	if r.atLeast("0.6.0") {
		s.schema69 = storeSchema69State(t, n, db)
	}
	if r.featureLevel >= 7 {
		s.level7 = storeLevel7State(t, n, db)
	}
	if r.featureLevel >= 8 {
		s.level8 = storeLevel8State(t, n, db)
	}
	db.exec(t, `INSERT INTO group_activity VALUES ('members', now()) ON CONFLICT DO NOTHING`) // a broker writes this table too rarely to wait for it
	empty := db.column(t, `SELECT tablename::text FROM pg_tables WHERE schemaname = 'queen' AND tablename <> 'outbox_pending'`)
	poll.NoError(t, "a row in each table", func() error {
		empty = slices.DeleteFunc(empty, func(table string) bool { return len(db.column(t, `SELECT 'row' FROM `+table+` LIMIT 1`)) > 0 })
		if len(empty) > 0 {
			return fmt.Errorf("%v are empty", empty)
		}
		return nil
	})
	poll.Until(t, "compaction", func() bool { return len(n.consume(t, "compacted", "%k")) == 2 })
	return s
}

func storeKafkaState(t *testing.T, n node) (producerID int64) {
	t.Helper()
	ctx, client := t.Context(), n.kafka(t)
	admin := kadm.NewClient(client)
	for topic, configs := range map[string]map[string]*string{
		"events":    {"retention.ms": new("86400000"), "segment.ms": new("3600000")},
		"compacted": {"cleanup.policy": new("compact"), "min.cleanable.dirty.ratio": new("0"), "max.compaction.lag.ms": new("100")},
		"keyed":     {"queen.dedup.source": new("key"), "queen.dedup.window.seconds": new("3600")},
		"sequenced": nil,
		"deleted":   nil,
	} {
		_, err := admin.CreateTopic(ctx, 1, 1, configs, topic)
		check(t, err)
	}
	for _, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		r := record("events", "key", strings.Repeat("compressible ", 1000))
		r.Headers = []kgo.RecordHeader{{Key: "header", Value: []byte("value")}}
		check(t, n.kafka(t, kgo.ProducerBatchCompression(codec)).ProduceSync(ctx, r).FirstErr())
	}
	check(t, client.ProduceSync(ctx,
		record("compacted", "a", "1"), record("compacted", "b", "2"), &kgo.Record{Topic: "compacted", Key: []byte("b")}, record("compacted", "a", "3"),
		record("keyed", "a", "1"), record("keyed", "a", "2"), record("keyed", "b", "3"), record("deleted", "a", "1"),
	).FirstErr())
	_, err := admin.DeleteTopic(ctx, "deleted")
	check(t, err)
	truncated, err := admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "events", At: 1}}.Offsets())
	check(t, err, truncated.Error())
	check(t, admin.CommitAllOffsets(ctx, "readers", kadm.OffsetsList{{Topic: "events", At: 3, LeaderEpoch: -1, Metadata: "note"}}.Offsets()))
	n.kcat(t, "-G", "members", "-X", "auto.offset.reset=earliest", "-e", "keyed")

	producerID, _, err = client.ProducerID(ctx)
	check(t, err)
	equal(t, "offset of the first batch", produceSequence(t, n, producerID, 0), "0")
	return producerID
}

func record(topic, key, value string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
}

// produceSequence sends an idempotent batch of one record and returns its offset.
func produceSequence(t *testing.T, n node, producerID int64, sequence int32) int64 {
	t.Helper()
	now := time.Now().UnixMilli()
	batch := (&kmsg.RecordBatch{
		Magic: 2, ProducerID: producerID, FirstSequence: sequence, FirstTimestamp: now, MaxTimestamp: now,
		NumRecords: 1, Records: (&kmsg.Record{Length: 7, Value: []byte("v")}).AppendTo(nil),
	}).AppendTo(nil)
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "sequenced", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	resp, err := req.RequestWith(t.Context(), n.raw(t))
	check(t, err)
	p := resp.Topics[0].Partitions[0]
	check(t, kerr.ErrorForCode(p.ErrorCode))
	return p.BaseOffset
}

func storeHTTPState(t *testing.T, n node) (leased any) {
	t.Helper()
	n.call(t, "POST /api/v1/configure", `{"queue":"jobs","namespace":"shop","task":"mail",
		"options":{"dedupWindowSeconds":86400,"leaseTime":3600,"retryLimit":1,"retentionSeconds":86400}}`)
	n.push(t, "jobs", "a", "b", "c", "d")
	leased = n.pop(t, "jobs", "working")
	n.ack(t, at(leased, 1), "completed")
	n.ack(t, at(n.pop(t, "jobs", "failing"), 0), "failed")
	n.ack(t, at(n.pop(t, "jobs", "rejecting"), 0), "dlq")
	n.call(t, "PUT /api/v1/kv/app/settings", `{"value":{"a":[1,2]},"forever":true}`)
	n.call(t, "POST /api/v1/transaction", `{
		"operations":[{"type":"push","items":[{"queue":"orders","partition":"eu","key":"k","payload":{"n":1}}]}],
		"kv":[{"op":"once","ns":"app","key":"welcome","ttlSeconds":86400}],
		"timers":[{"op":"schedule","queue":"reminders","timerKey":"t","txn":"reminder","data":5,"delayMs":86400000}]}`)
	for batch := range 70 { // enough ids for a sorted run
		ids := make([]string, 1000)
		for i := range ids {
			ids[i] = strconv.Itoa(batch*len(ids) + i)
		}
		n.push(t, "many", ids...)
	}
	return leased
}

// readState reads the stored state through both protocols, and changes none of it.
func readState(t *testing.T, n node) map[string]any {
	t.Helper()
	seen := map[string]any{}
	for _, path := range []string{"dlq?queue=jobs", "kv/app/settings", "kv/app/welcome", "timers/reminders/t", "messages?queue=jobs&consumerGroup=working"} {
		seen[path] = n.call(t, "GET /api/v1/"+path, "")
	}
	ctx, admin := t.Context(), kadm.NewClient(n.kafka(t))
	metadata, err := admin.Metadata(ctx)
	check(t, err)
	seen["cluster id"] = metadata.Cluster
	equal(t, "the deleted topic exists", metadata.Topics.Has("deleted"), "false")
	for _, topic := range []string{"events", "compacted", "keyed", "sequenced", "jobs", "orders"} {
		seen[topic] = map[string]any{
			"id":       metadata.Topics[topic].ID,
			"records":  n.consume(t, topic, "%o %T %k %h %S %s"),
			"messages": n.call(t, "GET /api/v1/messages?queue="+topic, ""),
			"queue":    n.call(t, "GET /api/v1/resources/queues/"+topic, ""),
		}
	}
	configs, err := admin.DescribeTopicConfigs(ctx, "events", "compacted", "keyed")
	check(t, err)
	for _, topic := range configs {
		check(t, topic.Err)
		for _, c := range topic.Configs {
			seen[topic.Name+" "+c.Key] = c.MaybeValue()
		}
	}
	for _, group := range []string{"readers", "members", "rejecting"} {
		var offsets kadm.OffsetResponses
		poll.Until(t, "the coordinator of "+group, func() bool { // it moves when a broker joins or leaves
			offsets, err = admin.FetchOffsets(ctx, group)
			return !kerr.IsRetriable(err)
		})
		check(t, err, offsets.Error())
		equal(t, "topics of group "+group, len(offsets), "1")
		seen["group "+group] = offsets.Offsets()
	}
	return seen
}

// sameState compares two results of readState. A later release may add fields.
func sameState(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		for key := range want {
			sameState(t, path+"/"+key, at(got, key), want[key])
		}
	case []any:
		elements, _ := got.([]any)
		equal(t, "length of "+path, len(elements), strconv.Itoa(len(want)))
		for i := range want {
			sameState(t, fmt.Sprint(path, "/", i), at(got, i), want[i])
		}
	default:
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %.200s, want %.200s", path, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
}

// resume continues the work that the released broker began.
func (s state) resume(t *testing.T, n node, db database) {
	t.Helper()
	equal(t, "push of stored and new ids", n.push(t, "many", "0", "69999", "new"), "[duplicate duplicate queued]")
	equal(t, "offset of a retried batch", produceSequence(t, n, s.producerID, 0), "0")
	equal(t, "offset of the next batch", produceSequence(t, n, s.producerID, 1), "1")
	check(t, n.kafka(t).ProduceSync(t.Context(), record("keyed", "a", "4"), record("keyed", "c", "5")).FirstErr())
	equal(t, "records deduplicated by key", n.consume(t, "keyed", "%k=%s"), "[a=1 b=3 c=5]")
	equal(t, "records new to the group", n.kcat(t, "-G", "members", "-e", "keyed"), "5\n")

	n.ack(t, at(s.leased, 0), "completed")
	n.ack(t, at(s.leased, 2), "completed")
	equal(t, "messages after the lease", pluck(n.pop(t, "jobs", "working"), "data"), "[d]")
	equal(t, "dead-lettered by its second failure", at(n.ack(t, at(n.pop(t, "jobs", "failing"), 0), "failed"), "deadLettered"), "true")
	equal(t, "replayed", at(n.call(t, "POST /api/v1/dlq/replay", `{"queue":"jobs","consumerGroup":"rejecting"}`), "replayed"), "1")
	equal(t, "once key won again", at(n.call(t, "POST /api/v1/kv/app/welcome", `{"op":"once","ttlSeconds":60}`), "won"), "false")
	if s.level7 != nil { // before the wait for all timers, because it cancels one that repeats
		s.level7.resume(t, n, db)
	}
	db.exec(t, `UPDATE timers SET due_at = now(), deliver_at = now()`)
	poll.Until(t, "the timer", func() bool { return len(db.column(t, `SELECT timer_key FROM timers`)) == 0 })
	equal(t, "timer messages", pluck(n.pop(t, "reminders", "g"), "transactionId"), "[reminder]")
	if s.level8 != nil {
		s.level8.resume(t, n)
	}
	if s.level6 != nil { // before level 4, which makes every waiting and held message due
		s.level6.resume(t, n)
	}
	if s.level3 != nil {
		s.level3.resume(t, n, db)
	}
	if s.level4 != nil {
		s.level4.resume(t, n, db)
	}
	if s.level5 != nil {
		s.level5.resume(t, n)
	}
	if s.schema69 != nil {
		s.schema69.resume(t, n)
	}
}
