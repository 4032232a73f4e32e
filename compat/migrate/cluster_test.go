//go:build clients

package migrate

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

// cluster is one test's connection to Kafka or to Queen.
type cluster struct {
	t     *testing.T
	addr  string
	admin *kadm.Client
}

func connect(t *testing.T, addr string) *cluster {
	c := &cluster{t: t, addr: addr}
	c.admin = kadm.NewClient(c.client())
	return c
}

// client returns a client that is closed when the test ends. It writes each record to the partition
// that the record names, and the records of one call of produce as one batch per partition.
func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100 * time.Millisecond), kgo.FetchMaxWait(200 * time.Millisecond),
	}, opts...)...)
	check(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

// create creates a topic and waits for its leaders. Each config is NAME=VALUE.
func (c *cluster) create(topic string, partitions int, configs ...string) {
	c.t.Helper()
	values := make(map[string]*string)
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		values[name] = &value
	}
	_, err := c.admin.CreateTopic(c.t.Context(), int32(partitions), 1, values, topic)
	check(c.t, err)
	c.extents(topic)
}

// extent holds the offsets of a partition. Stable is the last stable offset.
type extent struct{ Start, Stable, End int64 }

// extents returns a topic's offsets by partition. It waits until the topic has leaders.
func (c *cluster) extents(topic string) (all []extent) {
	c.t.Helper()
	slow.NoError(c.t, "the topic has leaders", func() error {
		starts, err1 := c.admin.ListStartOffsets(c.t.Context(), topic)
		stable, err2 := c.admin.ListCommittedOffsets(c.t.Context(), topic)
		ends, err3 := c.admin.ListEndOffsets(c.t.Context(), topic)
		if err := cmp.Or(err1, err2, err3, starts.Error(), stable.Error(), ends.Error()); err != nil || len(starts[topic]) == 0 {
			return fmt.Errorf("no offsets for %s: %w", topic, err)
		}
		all = make([]extent, len(starts[topic]))
		for p, start := range starts[topic] {
			all[p] = extent{start.Offset, stable[topic][p].Offset, ends[topic][p].Offset}
		}
		return nil
	})
	return all
}

// settle waits until a topic has no open transaction. Kafka writes markers after it has responded.
func (c *cluster) settle(topic string) {
	c.t.Helper()
	slow.NoError(c.t, "no open transaction", func() error {
		for p, e := range c.extents(topic) {
			if e.Stable < e.End {
				return fmt.Errorf("partition %d of %s has an open transaction: %+v", p, topic, e)
			}
		}
		return nil
	})
}

// configs returns a topic's effective configs.
func (c *cluster) configs(topic string) map[string]string {
	c.t.Helper()
	described, err := c.admin.DescribeTopicConfigs(c.t.Context(), topic)
	check(c.t, err)
	check(c.t, described[0].Err)
	values := make(map[string]string)
	for _, config := range described[0].Configs {
		values[config.Key] = config.MaybeValue()
	}
	return values
}

// deleteBefore raises the log start of partition 0.
func (c *cluster) deleteBefore(topic string, offset int64) {
	c.t.Helper()
	deleted, err := c.admin.DeleteRecords(c.t.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: offset}}})
	check(c.t, cmp.Or(err, deleted.Error()))
}

// produce writes records with a client of the cluster.
func (c *cluster) produce(cl *kgo.Client, topic string, records ...*kgo.Record) {
	c.t.Helper()
	ctx := harness.Within(c.t, waitMax)
	failed := kgo.AbortingFirstErrPromise(cl)
	for _, r := range records {
		r.Topic = topic
		cl.Produce(ctx, r, failed.Promise())
	}
	check(c.t, cl.Flush(ctx))
	check(c.t, failed.Err())
}

// write writes records with a new producer.
func (c *cluster) write(topic string, records ...*kgo.Record) {
	c.t.Helper()
	c.produce(c.client(), topic, records...)
}

// begin writes records in a new transaction, and returns the function that ends it.
func (c *cluster) begin(id, topic string, records ...*kgo.Record) (end func(kgo.TransactionEndTry)) {
	c.t.Helper()
	cl := c.client(kgo.TransactionalID(topic+id), kgo.TransactionTimeout(15*time.Minute))
	check(c.t, cl.BeginTransaction())
	c.produce(cl, topic, records...)
	return func(outcome kgo.TransactionEndTry) {
		c.t.Helper()
		check(c.t, cl.EndTransaction(c.t.Context(), outcome))
	}
}

// numbered returns n compressible records for partition 0, whose keys are prefix and a number.
func numbered(prefix string, n int) []*kgo.Record {
	records := make([]*kgo.Record, n)
	for i := range records {
		key := fmt.Sprint(prefix, i)
		records[i] = kgo.KeyStringRecord(key, "value of "+key+strings.Repeat(".", 40))
	}
	return records
}

// spread distributes records over the first partitions in turn.
func spread(partitions int, records []*kgo.Record) []*kgo.Record {
	for i, r := range records {
		r.Partition = int32(i % partitions)
	}
	return records
}

// lag returns a group's total lag in the topics, of which a partition without a commit counts whole.
func (c *cluster) lag(group string, topics ...string) (sum int64) {
	c.t.Helper()
	committed, err := c.admin.FetchOffsets(c.t.Context(), group)
	check(c.t, cmp.Or(err, committed.Error()))
	for _, topic := range topics {
		for p, e := range c.extents(topic) {
			at, _ := committed.Lookup(topic, int32(p))
			if at.At > e.End {
				c.t.Fatalf("%s is at offset %d of partition %d of %s, which ends at %d", group, at.At, p, topic, e.End)
			}
			sum += e.End - max(at.At, e.Start)
		}
	}
	return sum
}
