//go:build long

package sink_test

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/sink"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
)

func TestAnOldRecordDoesNotWin(t *testing.T) {
	t.Parallel()
	newSite(t).run(t, map[string]func(*scene){
		"without a key": (*scene).withoutKey, "with two hashes": (*scene).twoHashes, "with a key that is not the row's": (*scene).unrelatedKey,
		"after partitions were added": (*scene).addedPartitions, "in one partition": (*scene).onePartition,
	})
}

func ordered(cfg *sink.Config) { cfg.Upsert = true }

func (c *scene) withoutKey() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY)")
	c.produce(values(`1=>{}`, `{"id":2}`)...)
	stop := c.start(ordered)
	c.awaitLog("the record has no key, and the topic has 2 partitions")
	c.wantRows("TABLE t", "1")
	c.withoutLease(stop)
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY id", "1", "2")
}

func (c *scene) onePartition() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer); CREATE TABLE places (_partition integer, id integer, PRIMARY KEY (_partition, id))")
	c.produce(values(`{"id":1}`)...)
	c.drain(ordered, func(cfg *sink.Config) { cfg.Table = "places" })
	c.wantRows("TABLE places", "0|1")
	c.push(c.name+"queue", "", `{"id":1,"v":1}`, `{"id":1,"v":2}`)
	c.drain(ordered, func(cfg *sink.Config) { cfg.Topic = c.name + "queue" })
	c.wantRows("TABLE t", "1|2")
}

func (c *scene) push(queue, partition string, payloads ...string) {
	c.Helper()
	var items [][]byte
	for _, payload := range payloads {
		if partition != "" {
			payload += fmt.Sprintf(`,"partition":%q`, partition)
		}
		items = append(items, fmt.Appendf(nil, `{"queue":%q,"payload":%s}`, queue, payload))
	}
	_, err := c.api.Push(c.Context(), items...)
	c.must(err)
}

// produceByKey writes a version of 40 rows with a partitioner.
func (c *scene) produceByKey(v int, partitioner kgo.Partitioner) {
	c.Helper()
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.broker.KafkaAddr()), kgo.DefaultProduceTopic(c.name), kgo.RecordPartitioner(partitioner))
	c.must(err)
	defer producer.Close()
	var lines []string
	for id := range 40 {
		lines = append(lines, fmt.Sprintf(`%d=>{"v":%d}`, id, v))
	}
	c.must(producer.ProduceSync(c.Context(), values(lines...)...).FirstErr())
}

func (c *scene) twoHashes() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer)")
	c.produceByKey(1, kgo.StickyKeyPartitioner(nil))
	c.produceByKey(2, kgo.StickyKeyPartitioner(func(key []byte, n int) int { return int(crc32.ChecksumIEEE(key) % uint32(n)) }))
	c.start(ordered)
	c.awaitLog("disagree on the partition of a key")
	c.wantRows("TABLE t")
}

// The partition of the older record waits for a column, so the newer one is written first.
func (c *scene) unrelatedKey() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer)")
	queue := c.name + "queue"
	c.push(queue, "a", `{"id":1,"v":1,"late":true}`)
	c.push(queue, "b", `{"id":1,"v":2}`)
	c.start(ordered, func(cfg *sink.Config) { cfg.Topic = queue })
	c.awaitRows("TABLE t", "1|2")
	c.sql("ALTER TABLE t ADD late boolean")
	c.awaitLog("its row has a record in another partition")
	_, _, err := c.api.ReplayAllDeadLetters(c.Context(), api.ReplayRequest{Queue: queue}, nil)
	c.must(err)
	poll.Until(c, "the replay is refused too", func() bool { return strings.Count(c.log.String(), "its row has a record in another partition") == 2 })
	c.wantRows("TABLE t", "1|2|")
	c.push(queue, "c", `{"id":1,"v":3}`)
	c.awaitRows("TABLE t", "1|3|")
}

func (c *scene) addedPartitions() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT few CHECK (id > 0 OR v > 1))")
	c.produceByKey(1, kgo.StickyKeyPartitioner(nil))
	c.push(c.name, "", `{"id":1,"v":1,"late":true},"key":"1"`) // its partition waits for the column
	_, err := c.api.GrowTopic(c.Context(), c.name, 7)
	c.must(err)
	c.produceByKey(2, kgo.StickyKeyPartitioner(nil))
	c.start(ordered)
	c.awaitLog("partitions were added to the topic")
	c.sql("ALTER TABLE t ADD late boolean")
	c.awaitNoLag()
	c.wantRows("SELECT count(*), min(v) FROM t", "40|2")

	c.sql("ALTER TABLE t DROP CONSTRAINT few")
	c.replay()
	c.awaitLog("the replay was not written")
	c.wantRows("SELECT count(*), min(v) FROM t", "40|2")
}
