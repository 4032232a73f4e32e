//go:build clients

package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The bits of a batch's attributes.
const (
	codecMask     = 0x07
	appendTimeBit = 0x08
	// deleteHorizonBit means that the cleaner has replaced the batch's base timestamp.
	deleteHorizonBit = 0x40
)

// batches returns the batches of partition 0, whose segments must be smaller than a megabyte.
func (c *cluster) batches(topic string) (all []kmsg.RecordBatch) {
	c.t.Helper()
	details, err := c.admin.ListTopics(c.t.Context(), topic)
	check(c.t, err)
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = c.extents(topic)[0].Start, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: details[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	cl := c.client()
	for end := c.extents(topic)[0].End; req.Topics[0].Partitions[0].FetchOffset < end; { // a response has one segment
		resp, err := req.RequestWith(c.t.Context(), cl.SeedBrokers()[0])
		check(c.t, err)
		check(c.t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
		for data := resp.Topics[0].Partitions[0].RecordBatches; len(data) > 0; {
			var b kmsg.RecordBatch
			check(c.t, b.ReadFrom(data))
			all, data = append(all, b), data[batchPrefix+b.Length:]
			req.Topics[0].Partitions[0].FetchOffset = b.FirstOffset + int64(b.LastOffsetDelta) + 1
		}
	}
	return all
}

// batchPrefix is the size of a batch's offset and length.
const batchPrefix = 12

// wantBatch fails unless the fixture has produced the kind of batch that it is meant to test.
func (c *cluster) wantBatch(topic, kind string, matches func(kmsg.RecordBatch) bool) {
	c.t.Helper()
	if !slices.ContainsFunc(c.batches(topic), matches) {
		c.t.Fatalf("%s has no batch %s", topic, kind)
	}
}

func allCodecs(c *cluster, topic string) int {
	c.create(topic, 3, "retention.bytes=123456789", "max.message.bytes=2000000")
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for id, codec := range codecs {
		c.produce(c.client(kgo.ProducerBatchCompression(codec)), topic, spread(3, numbered(fmt.Sprint("codec", id, "-"), 60))...)
		c.wantBatch(topic, fmt.Sprint("with codec ", id), func(b kmsg.RecordBatch) bool { return int(b.Attributes&codecMask) == id })
	}
	return 60 * len(codecs)
}

// recompressed makes Kafka compress the records, so that they have the framing of its Java codecs.
func recompressed(codec string) func(*cluster, string) int {
	return func(c *cluster, topic string) int {
		c.create(topic, 1, "compression.type="+codec)
		c.write(topic, numbered("k", 2000)...)
		c.wantBatch(topic, "that is compressed", func(b kmsg.RecordBatch) bool { return b.Attributes&codecMask != 0 })
		return 2000
	}
}

func nullsAndHeaders(c *cluster, topic string) int {
	c.create(topic, 1)
	var records []*kgo.Record
	fields := [][]byte{nil, {}, {0, 0xff, 'x'}}
	for _, key := range fields {
		for _, value := range fields {
			headers := []kgo.RecordHeader{{Key: "twice", Value: key}, {Key: "twice", Value: value}, {Key: "", Value: []byte("no name")}, {Key: "ü"}}
			earlier := time.Now().Add(-time.Duration(len(records)) * time.Hour)
			records = append(records, &kgo.Record{Key: key, Value: value, Timestamp: earlier}, &kgo.Record{Key: key, Value: value, Headers: headers})
		}
	}
	records = append(records, &kgo.Record{Value: bytes.Repeat([]byte("large"), 180_000)})
	c.write(topic, records...)
	return len(records)
}

func logAppendTime(c *cluster, topic string) int {
	c.create(topic, 1, "message.timestamp.type=LogAppendTime")
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.Lz4Compression()} {
		records := numbered("k", 10)
		for i, r := range records {
			r.Timestamp = time.Now().Add(-time.Duration(i+1) * time.Hour)
		}
		c.produce(c.client(kgo.ProducerBatchCompression(codec)), topic, records...)
	}
	c.wantBatch(topic, "with LogAppendTime", func(b kmsg.RecordBatch) bool { return b.Attributes&appendTimeBit != 0 })
	return 20
}

// compactAtOnce holds the configs of a topic that rolls at almost every write and is always cleaned.
var compactAtOnce = []string{"cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0"}

// awaitCleaner waits until Kafka's cleaner has left the given keys, and returns the number of
// records. It appends records with unique keys, because the cleaner spares the newest segment.
func (c *cluster) awaitCleaner(topic, want string) (count int) {
	c.t.Helper()
	cl := c.client()
	slow.NoError(c.t, "the log cleaner", func() error {
		c.produce(cl, topic, kgo.KeyStringRecord(fmt.Sprint("roll", time.Now().UnixNano()), "."))
		c.settle(topic)
		records := c.read(topic)
		count = len(records)
		got := keys(slices.DeleteFunc(records, func(r *kgo.Record) bool { return strings.HasPrefix(string(r.Key), "roll") }))
		if got != want {
			return errors.New(topic + " has the keys " + got + ", want " + want)
		}
		return nil
	})
	return count
}

func compacted(c *cluster, topic string) int {
	c.create(topic, 1, compactAtOnce...)
	c.produce(c.client(kgo.ProducerBatchCompression(kgo.SnappyCompression())), topic, numbered("k", 8)...)
	c.write(topic, numbered("k", 2)...) // Kafka keeps a producer's last batch, even without records
	c.write(topic, append(numbered("k", 2), &kgo.Record{Key: []byte("k4")}, kgo.KeyStringRecord("k7", "new"))...)
	count := c.awaitCleaner(topic, "k2 k3 k5 k6 k0 k1 k4 k7")
	c.wantBatch(topic, "without records", func(b kmsg.RecordBatch) bool { return b.NumRecords == 0 })
	c.wantBatch(topic, "with holes", func(b kmsg.RecordBatch) bool { return b.NumRecords > 0 && b.NumRecords <= b.LastOffsetDelta })
	c.wantBatch(topic, "with a delete horizon", func(b kmsg.RecordBatch) bool { return b.Attributes&deleteHorizonBit != 0 })
	return count
}

func compactedTransactions(c *cluster, topic string) int {
	c.create(topic, 1, compactAtOnce...)
	c.begin("a", topic, numbered("k", 4)...)(kgo.TryCommit)
	c.begin("b", topic, numbered("k", 4)...)(kgo.TryAbort)
	c.begin("c", topic, numbered("k", 2)...)(kgo.TryCommit)
	return c.awaitCleaner(topic, "k2 k3 k0 k1")
}

func truncatedInsideABatch(c *cluster, topic string) int {
	c.create(topic, 1)
	cl := c.client(kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	for _, prefix := range []string{"a", "b", "c"} {
		c.produce(cl, topic, numbered(prefix, 10)...)
	}
	c.deleteBefore(topic, 14)
	c.wantBatch(topic, "that begins before the log start", func(b kmsg.RecordBatch) bool { return b.FirstOffset < 14 })
	return 16
}

func emptied(c *cluster, topic string) int {
	c.create(topic, 2)
	c.write(topic, numbered("k", 25)...)
	c.deleteBefore(topic, 25)
	return 0
}

// interleavedTransactions ends with a commit marker.
func interleavedTransactions(c *cluster, topic string) int {
	c.create(topic, 2)
	first := c.begin("a", topic, spread(2, numbered("committed", 6))...)
	second := c.begin("b", topic, spread(2, numbered("aborted", 6))...)
	c.write(topic, spread(2, numbered("plain", 4))...)
	third := c.begin("c", topic, spread(2, numbered("last", 6))...)
	first(kgo.TryCommit)
	second(kgo.TryAbort)
	c.begin("b", topic, spread(2, numbered("retried", 6))...)(kgo.TryCommit) // the same producer id
	third(kgo.TryCommit)
	return 22
}

func endsWithAnAbortedRun(c *cluster, topic string) int {
	c.create(topic, 1)
	c.begin("a", topic, numbered("committed", 5)...)(kgo.TryCommit)
	for range 3 {
		c.begin("a", topic, numbered("aborted", 50)...)(kgo.TryAbort)
	}
	return 5
}

func onlyAborted(c *cluster, topic string) int {
	c.create(topic, 1)
	c.begin("a", topic, numbered("aborted", 5)...)(kgo.TryAbort)
	return 0
}

// truncatedInsideTransactions has a log start in the middle of an aborted batch.
func truncatedInsideTransactions(c *cluster, topic string) int {
	c.create(topic, 1)
	c.begin("a", topic, numbered("aborted", 10)...)(kgo.TryAbort)
	c.begin("b", topic, numbered("committed", 10)...)(kgo.TryCommit)
	c.deleteBefore(topic, 5)
	return 10
}
