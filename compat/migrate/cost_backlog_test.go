//go:build clients && bench

package migrate

import (
	"cmp"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/bench"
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

// writeBacklog creates the topic, and fills its partitions evenly with random bytes.
func (c *cluster) writeBacklog(records int64) {
	c.t.Helper()
	c.create(backlogTopic, backlogPartitions)
	payload, err := bench.NewPayload(bench.Random, recordBytes, uint64(time.Now().UnixNano()))
	check(c.t, err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	check(c.t, err)
	defer cl.Close()
	ctx := harness.Within(c.t, 20*time.Minute)
	failed := kgo.AbortingFirstErrPromise(cl)
	const run = 16 // consecutive records for one partition
	for id := range records {
		r := &kgo.Record{Topic: backlogTopic, Partition: int32(id / run % backlogPartitions), Value: make([]byte, recordBytes)}
		payload.Fill(r.Value, uint64(id))
		cl.Produce(ctx, r, failed.Promise())
	}
	check(c.t, failed.Err())
}

// stored returns the sum of the topic's end offsets, or 0 if it does not exist.
func (c *cluster) stored() (sum int64) {
	c.t.Helper()
	ends, _ := c.admin.ListEndOffsets(c.t.Context(), backlogTopic)
	for _, partitions := range ends {
		for _, end := range partitions {
			sum += max(0, end.Offset)
		}
	}
	return sum
}

// awaitStored polls until the topic holds at least n records, and returns how many it
// holds. It fails if the copying process exits or makes no progress for waitMax.
func (c *cluster) awaitStored(copier *process, n int64) (stored int64) {
	c.t.Helper()
	progressed := time.Now()
	for tick := time.Tick(50 * time.Millisecond); stored < n; {
		select {
		case <-copier.exited:
			c.t.Fatalf("%s has ended after %d of %d records", copier.cmd, stored, n)
		case <-tick:
		}
		if now := c.stored(); now > stored {
			stored, progressed = now, time.Now()
		} else if time.Since(progressed) > waitMax {
			c.t.Fatalf("the copy stays at %d of %d records", stored, n)
		}
	}
	return stored
}
