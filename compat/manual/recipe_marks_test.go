//go:build release

package manual

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

var errOffsetsReused = errors.New("offsets below the mark were reused")

// silentConn sends nothing while silent is set.
type silentConn struct {
	net.Conn
	silent *atomic.Bool
}

func (c silentConn) Write(b []byte) (int, error) {
	if c.silent.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// kafkaConsumer joins the application's group. It polls two records at most.
func (a *application) kafkaConsumer() *consumer {
	c, silent := a.newConsumer(), new(atomic.Bool)
	cl := harness.Kafka(a.T, a.broker, kgo.ConsumeTopics(a.name), kgo.ConsumerGroup(a.name), kgo.ServerSideBalancer(), kgo.AlwaysRetryEOF(),
		kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return silentConn{conn, silent}, err
		}))
	c.silence = silent.Store
	c.leave = func() {
		if !silent.Load() {
			cl.Close()
		}
	}
	a.Cleanup(func() { silent.Store(false) }) // or closing the client would wait for its retries
	c.step = func() (values []string, _ error) {
		var fetches kgo.Fetches
		for fetches.NumRecords() == 0 { // the client recovers from a lost session by itself
			fetches = cl.PollRecords(a.ctx, 2)
			if err := a.ctx.Err(); err != nil {
				return nil, err
			}
		}
		var topicID [16]byte
		fetches.EachTopic(func(t kgo.FetchTopic) { topicID = t.TopicID })
		records := fetches.Records() // the topic has one partition
		if err := c.transact(func(tx pgx.Tx) ([]string, error) { return c.passMark(tx, topicID, records) }); err != nil {
			return nil, err
		}
		_ = cl.CommitRecords(a.ctx, records...) // it is refused after a rebalance
		for _, r := range records {
			values = append(values, string(r.Value))
		}
		return values, nil
	}
	return c
}

// passMark raises a partition's mark past the records, and returns the values that were not below it.
func (c *consumer) passMark(tx pgx.Tx, topicID [16]byte, records []*kgo.Record) (fresh []string, _ error) {
	last := records[len(records)-1]
	var next int64
	var epoch *int32
	if err := tx.QueryRow(c.ctx, c.sql("lock_mark"), c.name, topicID, last.Partition).Scan(&next, &epoch); err != nil {
		return nil, err
	}
	for _, r := range records {
		if r.Offset >= next {
			fresh = append(fresh, string(r.Value))
		} else if r.LeaderEpoch > *epoch {
			return nil, fmt.Errorf("%w from offset %d", errOffsetsReused, r.Offset)
		}
	}
	_, err := tx.Exec(c.ctx, c.sql("raise_mark"), c.name, topicID, last.Partition, last.Offset, last.LeaderEpoch)
	return fresh, err
}

func (a *application) createTopic() {
	a.Helper()
	a.call("resources/queues/"+a.name, fields{"partitions": 1}, nil)
}

// produce writes values in a Kafka transaction, whose marker leaves a gap in the offsets.
func (a *application) produce(end kgo.TransactionEndTry, values ...string) {
	a.Helper()
	cl := harness.Kafka(a.T, a.broker, kgo.TransactionalID(a.name), kgo.DefaultProduceTopic(a.name))
	a.must(cl.BeginTransaction())
	for _, v := range values {
		a.must(cl.ProduceSync(a.ctx, kgo.StringRecord(v)).FirstErr())
	}
	a.must(cl.EndTransaction(a.ctx, end))
}

func TestManualMarkAppliesEachRecordOnce(t *testing.T) {
	t.Parallel()
	site := newRecipeSite(t)
	for stepsBefore, name := range []string{"without a mark", "with a mark"} {
		site.inEachMishap(t, name, func(a *application, m mishap) {
			a.createTopic()
			a.produce(kgo.TryCommit, "a", "b", "c")
			a.produce(kgo.TryAbort, "aborted")
			a.produce(kgo.TryCommit, "d", "e")
			victim := a.kafkaConsumer()
			for range stepsBefore {
				_, err := victim.step()
				a.must(err)
			}
			victim.interrupt(m, a.kafkaConsumer, "e")
			a.wantEffects("a", "b", "c", "d", "e")

			// This would repeat records if the woken consumer had lowered the mark.
			a.call("consumer-groups/"+a.name+"/queues/"+a.name+"/seek", fields{"toStart": true}, nil)
			a.produce(kgo.TryCommit, "f")
			a.must(a.kafkaConsumer().consumeThrough("f"))
			a.wantEffects("a", "b", "c", "d", "e", "f")
		})
	}
}

func TestManualMarkNoticesReusedOffsets(t *testing.T) {
	t.Parallel()
	a := newRecipeSite(t).newApplication(t, pgx.ReadCommitted)
	queen := func(args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(a.ctx, harness.Executable(t), args...).CombinedOutput(); err != nil {
			t.Fatalf("queen %s: %v\n%s", args, err, out)
		}
	}
	backup, restored := filepath.Join(t.TempDir(), "backup"), broker.TempDataDir(t)
	a.createTopic()
	a.produce(kgo.TryCommit, "kept")
	queen("backup", backup, "--data-dir", a.dataDir)
	a.produce(kgo.TryCommit, "lost")
	a.must(a.kafkaConsumer().consumeThrough("lost"))

	// The application's database stays on the first server.
	queen("restore", backup, "--data-dir", restored)
	a.broker = harness.Start(t, broker.Config{DataDir: restored})
	a.produce(kgo.TryCommit, "new")
	if err := a.kafkaConsumer().consumeThrough("new"); !errors.Is(err, errOffsetsReused) || err.Error() != errOffsetsReused.Error()+" from offset 2" {
		t.Fatalf("the consumer returned %v, want it to stop at offset 2", err)
	}
	a.exec("UPDATE marks SET next_offset = 2")
	a.must(a.kafkaConsumer().consumeThrough("new"))
	a.wantEffects("kept", "lost", "new")

	_, err := kadm.NewClient(harness.Kafka(t, a.broker)).DeleteTopic(a.ctx, a.name)
	a.must(err)
	a.createTopic()
	a.produce(kgo.TryCommit, "in a new topic")
	a.must(a.kafkaConsumer().consumeThrough("in a new topic"))
	a.wantEffects("kept", "lost", "new", "in a new topic")
}
