//go:build clients && bench

package migrate

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

// setting returns a positive number from the environment.
func setting(t *testing.T, name, fallback string) int {
	t.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), fallback))
	if err != nil || n < 1 {
		t.Fatalf("%s is %q, must be a positive number", name, os.Getenv(name))
	}
	return n
}

// needDisk fails unless the temporary directory has room for megabytes and a reserve.
func needDisk(t *testing.T, megabytes int) {
	t.Helper()
	const reserve = 3000
	var fs syscall.Statfs_t
	check(t, syscall.Statfs(os.TempDir(), &fs))
	if free := int(fs.Bavail * uint64(fs.Bsize) / 1e6); free < megabytes+reserve {
		t.Fatalf("%s has %d MB free, and this measurement needs %d; set TMPDIR or a smaller size", os.TempDir(), free, megabytes+reserve)
	}
}

// backlog describes the records that wait on Kafka.
type backlog struct {
	topics, partitions int // partitions of each topic
	megabytes          int // of values, before compression
	size               int // of a value
	fill               func(value []byte, id uint64)
	codec              kgo.CompressionCodec
}

func (b backlog) records() int64 { return int64(b.megabytes) * 1e6 / int64(b.size) }

// write creates the topics of a backlog, fills their partitions evenly, and returns their names.
func (b backlog) write(c *cluster, prefix string) (topics []string) {
	c.t.Helper()
	for i := range b.topics {
		topics = append(topics, fmt.Sprint(prefix, i))
		c.create(topics[i], b.partitions)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(b.codec))
	check(c.t, err)
	defer cl.Close()
	ctx := harness.Within(c.t, 20*time.Minute)
	failed := kgo.AbortingFirstErrPromise(cl)
	const run = 16 // consecutive records for one partition
	for id := range b.records() {
		n := int(id / run % int64(b.topics*b.partitions))
		r := &kgo.Record{Topic: topics[n/b.partitions], Partition: int32(n % b.partitions), Value: make([]byte, b.size)}
		b.fill(r.Value, uint64(id))
		cl.Produce(ctx, r, failed.Promise())
	}
	check(c.t, failed.Err())
	return topics
}

// stored returns the sum of the topics' end offsets. A topic that does not exist counts 0.
func (c *cluster) stored(topics ...string) (sum int64) {
	c.t.Helper()
	ends, _ := c.admin.ListEndOffsets(c.t.Context(), topics...)
	for _, partitions := range ends {
		for _, end := range partitions {
			sum += max(0, end.Offset)
		}
	}
	return sum
}

// awaitStored polls at an interval until the topics hold at least n records, and returns how many they
// hold. It fails if the copying process exits or makes no progress for waitMax.
func (c *cluster) awaitStored(copier *process, n int64, interval time.Duration, topics ...string) (stored int64) {
	c.t.Helper()
	progressed := time.Now()
	for tick := time.Tick(interval); stored < n; {
		select {
		case <-copier.exited:
			c.t.Fatalf("%s has ended after %d of %d records", copier.cmd, stored, n)
		case <-tick:
		}
		if now := c.stored(topics...); now > stored {
			stored, progressed = now, time.Now()
		} else if time.Since(progressed) > waitMax {
			c.t.Fatalf("the copy stays at %d of %d records", stored, n)
		}
	}
	return stored
}
