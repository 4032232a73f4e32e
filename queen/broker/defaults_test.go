//go:build long

package broker

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen/client"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

var crc32Partitioner = kgo.RecordPartitioner(kgo.StickyKeyPartitioner(func(key []byte, n int) int { return int(crc32.ChecksumIEEE(key) % uint32(n)) }))

func (u user) pushID(queue, key, id string) queentype.Pushed {
	u.Helper()
	got := u.broker.Engine().Push(u.Context(), []queentype.Message{{Queue: queue, Key: []byte(key), ID: []byte(id), Value: []byte("1")}})[0]
	check(u.T, got.Err)
	return got
}

func (u user) popAll(queue, group string) (msgs int) {
	u.Helper()
	got, err := u.broker.Engine().Pop(u.Context(), queentype.PopRequest{Queue: queue, Group: group, Batch: 1000, Partitions: 10})
	check(u.T, err)
	for _, p := range got {
		msgs += len(p.Messages)
	}
	return msgs
}

func TestDeclarationConvertsOnlyWhatNobodyHasConfigured(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	u, other := userOf(t, start(t, cfg)), userOf(t, start(t, cfg), kgo.AllowAutoTopicCreation())
	for name, create := range map[string]func(string){
		"pushed":   func(name string) { other.pushID(name, "k", "a") },
		"produced": func(name string) { other.produce(name, "k") },
		"bare":     func(name string) { u.configure(name, "create", "", ""); other.pushID(name, "k", "a") },
	} {
		create(name)
		got := u.configure(name, "declare", "jobs", `"order":"key"`)
		q := u.stored(name)
		if o := q.Options; got.Created || q.Fixed != (name == "produced") || o.DedupQueueWide != q.Fixed ||
			o.Order != queentype.OrderKey || !o.DeleteCompleted || o.RetentionMs != -1 || o.DedupWindowSeconds != 3600 || o.RetryLimit != 24 {
			t.Errorf("%s: created %t, %+v", name, got.Created, q)
		}
		other.produce(name, "l") // this broker may not know of the conversion yet
		other.pushID(name, "m", "b")
		if status, n := u.pushID(name, "m", "b").Status, u.popAll(name, ""); status != queentype.Duplicate || n != 3 {
			t.Errorf("%s: a repeated id is %v, and %d messages were popped, want 3", name, status, n)
		}
		if _, err := u.tryConfigure(name, "declare", "jobs", `"order":"key"`); !client.HasCode(err, "queue_exists") {
			t.Errorf("%s: a second declaration: %v", name, err)
		}
	}

	named := queentype.Message{Queue: "produced", Partition: "0", ID: []byte("b"), Value: []byte("1")}
	if got := u.broker.engine.Push(t.Context(), []queentype.Message{named})[0]; got.Status != queentype.Duplicate {
		t.Errorf("a push that names the converted topic's partition: %+v", got)
	}

	other.produce("used", "k")
	if _, err := u.tryConfigure("used", "declare", "jobs", `"deleteIdlePartitionsSeconds":86400`); !client.HasCode(err, "queue_conflict") || !u.stored("used").Fixed {
		t.Errorf("a declaration that would move the keys of a topic: %v", err)
	}

	for name, c := range map[string]struct {
		create  func(string)
		command string
	}{
		"topic":      {func(name string) { u.createTopic(name, 1) }, "queen queue convert topic retentionSeconds=0 --preset jobs"},
		"configured": {func(name string) { u.configure(name, "", "", `"leaseTime":5`) }, "queen queue convert configured --preset jobs"},
		"read":       {func(name string) { u.pushID(name, "k", "a"); u.popAll(name, "g") }, "queen queue convert read --preset jobs"},
		"committed": {func(name string) {
			other.produce(name, "k")
			reader := userOf(t, u.broker, kgo.ConsumerGroup("g2"), kgo.ConsumeTopics(name)).kafka
			check(t, reader.CommitRecords(t.Context(), reader.PollRecords(t.Context(), 1).Records()...))
		}, "queen queue convert committed retentionSeconds=0 --preset jobs"},
	} {
		c.create(name)
		_, err := u.tryConfigure(name, "declare", "jobs", "")
		if !client.HasCode(err, "queue_conflict") || !strings.Contains(err.Error(), c.command) || u.stored(name).Options.Order != queentype.OrderPartition {
			t.Errorf("%s: %v", name, err)
		}
		u.configure(name, "convert", "jobs", `"retentionSeconds":0`)
		if _, err := u.tryConfigure(name, "declare", "jobs", ""); !client.HasCode(err, "queue_exists") {
			t.Errorf("%s: after the command: %v", name, err)
		}
	}
}

func TestConfigurationConvertsAQueueAndSparesOthers(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	_, exec := openStore(t, cfg)
	u := userOf(t, start(t, cfg))
	u.pushID("pushed", "k", "a")
	u.createTopic("topic", 1)
	exec(`INSERT INTO queues (name, fixed) VALUES ('older', false)`)
	jobs := map[string]any{"preset": "jobs"}
	cfg.Queues = map[string]map[string]any{"pushed": jobs, "topic": jobs, "older": jobs}
	log := captureLog(&cfg)
	start(t, cfg)
	for name, want := range map[string]bool{"pushed": true, "topic": false, "older": false} {
		if got := u.stored(name).Options.Order != queentype.OrderPartition; got != want {
			t.Errorf("%s: converted is %t", name, got)
		}
	}
	for _, want := range []string{"level=ERROR", "queen queue convert topic ", "queen queue convert older "} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q: %s", want, log)
		}
	}
}

func TestDeclaringOrderedFalseContradictsOrderByKey(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	u := userOf(t, start(t, cfg))
	u.configure("keyed", "", "", `"order":"key"`)
	cfg.Queues = map[string]map[string]any{"keyed": {"ordered": false}}
	log := captureLog(&cfg)
	start(t, cfg)
	if got := u.stored("keyed").Options.Order; got != queentype.OrderKey {
		t.Errorf("the order is now %s", got)
	}
	if want := "set up with order=key, but is declared with order=none"; !strings.Contains(log.String(), want) {
		t.Errorf("the log lacks %q: %s", want, log)
	}
}

func TestRetryDefaultsGiveWayToChosenOptions(t *testing.T) {
	t.Parallel()
	u := userOf(t, start(t, testConfig(t)))
	for i, c := range []struct {
		changes []string
		want    string // the limit, the delay, its growth and cap, and the deliveries
	}{
		{nil, "8 1000 2 60000 20"},
		{[]string{`"leaseTime":9`, `"retryDelay":0`}, "8 0 0 0 20"},
		{[]string{`"retryDelay":"10m"`}, "8 600000 0 0 20"},
		{[]string{`"retryBackoff":3`, `"retryDelay":5`}, "8 5 3 0 20"},
		{[]string{`"retryLimit":100`}, "100 1000 2 60000 112"},
		{[]string{`"retryLimit":100`, `"retryLimit":1`}, "1 1000 2 60000 20"},
		{[]string{`"maxDeliveries":20`, `"retryLimit":100`}, "100 1000 2 60000 20"},
	} {
		queue, topic, reset := fmt.Sprint("queue", i), fmt.Sprint("topic", i), fmt.Sprint("reset", i)
		u.pushID(queue, "k", "a")
		u.createTopic(topic, 1)
		u.configure(reset, "", "jobs", "")
		u.configure(reset, "replace", "", "")
		for _, name := range []string{queue, topic, reset} {
			for _, options := range c.changes {
				u.configure(name, "", "", options)
			}
			o := u.stored(name).Options
			if got := fmt.Sprint(o.RetryLimit, o.RetryDelayMs, o.RetryBackoff, o.RetryDelayMaxMs, o.MaxDeliveries); got != c.want {
				t.Errorf("%s after %s: %s, want %s", name, c.changes, got, c.want)
			}
		}
	}
}

func TestTopicDeduplicatesGivenIDsAcrossPartitions(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	_, exec := openStore(t, cfg)
	u := userOf(t, start(t, cfg), crc32Partitioner)
	for name, c := range map[string]struct {
		options          string
		sameKey, another queentype.PushStatus
	}{
		"plain":     {"", queentype.Duplicate, queentype.Duplicate},
		"older":     {"", queentype.Duplicate, queentype.Duplicate},
		"off":       {`"dedupWindowSeconds":0`, queentype.Queued, queentype.Queued},
		"partition": {`"dedupScope":"partition"`, queentype.Duplicate, queentype.Queued},
	} {
		u.createTopic(name, 4)
		exec(`UPDATE queues SET dedup_queue_wide = false WHERE name = 'older' AND window_from = 'kafka'`)
		u.configure(name, "", "", c.options)
		u.produce(name, "k")
		check(t, u.push(name, "", "k").Err)
		if window := u.stored(name).Options.DedupWindowSeconds; window != 0 {
			t.Errorf("%s: the window is %d before any id", name, window)
		}
		first, same, another := u.pushID(name, "a", "id"), u.pushID(name, "a", "id"), u.pushID(name, "b", "id")
		if first.Status != queentype.Queued || same.Status != c.sameKey || another.Status != c.another {
			t.Errorf("%s: %+v, %+v, %+v", name, first, same, another)
		}
	}

	u.createTopic("both", 4)
	u.configure("both", "", "", `"dedupSource":"key","dedupWindowSeconds":600`)
	var keys []string
	for i := range 20 {
		keys = append(keys, fmt.Sprint("order-", i))
		check(t, u.push("both", "", keys[i]).Err)
	}
	u.produce("both", keys...)
	if n := u.popAll("both", ""); n != len(keys) {
		t.Errorf("two writers have stored %d records for %d ids", n, len(keys))
	}
}

func TestTopicWithOrderByKeyRefusesAnotherHash(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	log := captureLog(&cfg)
	u := userOf(t, start(t, cfg), crc32Partitioner)
	const key = "order-1"
	byMurmur2, byCRC32 := fmt.Sprint(catalog.PartitionOfKey([]byte(key), 4)), fmt.Sprint(crc32.ChecksumIEEE([]byte(key))%4)
	if byMurmur2 == byCRC32 {
		t.Fatal("the hashes agree on the key")
	}
	produce := func(u user) error {
		return u.kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Key: []byte(key)}).FirstErr()
	}
	u.createTopic("t", 4)
	u.configure("t", "", "", `"order":"key"`)
	u.pushKeys("t", randomKeys(30))
	if err := produce(u); err == nil || !strings.Contains(err.Error(), "INVALID_RECORD") || !strings.Contains(log.String(), "partitioner=murmur2_random") {
		t.Errorf("a record by CRC32: %v; log: %s", err, log)
	}
	if err := u.push("t", byCRC32, key).Err; err == nil || !strings.Contains(err.Error(), "omit the partition") {
		t.Errorf("a push to another partition: %v", err)
	}
	java := userOf(t, u.broker)
	check(t, produce(java), u.push("t", byMurmur2, key).Err)

	u.configure("t", "", "", `"order":"partition","keyHash":"crc32"`)
	check(t, produce(userOf(t, u.broker, crc32Partitioner)))
	if got, err := u.push("t", "", key), produce(java); got.Partition != byCRC32 || err == nil {
		t.Errorf("with crc32, a push went to partition %q, and a record by murmur2 got %v", got.Partition, err)
	}

	_, err := u.http.GrowTopic(t.Context(), "t", 7)
	check(t, err, u.push("t", byCRC32, key).Err) // as from a client that knows only the former count
	u.configure("t", "", "", `"keyHash":"any"`)
	check(t, produce(userOf(t, u.broker)), produce(userOf(t, u.broker, crc32Partitioner)))
}
