//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/compat/chaos/txncheck"
)

// stages are the topics of a pipeline. One consumer group copies each to the next.
var stages = []string{"stage-0", "stage-1", "stage-2"}

const (
	stagePartitions = 3
	// pipelinePause is the mean pause of a client between transactions or polls.
	pipelinePause = 150 * time.Millisecond
)

// pipeline is a consume-transform-produce workload.
type pipeline struct {
	scenario *scenario
	cluster  Cluster
	draining atomic.Bool // set to stop new input and deliberate aborts

	mu      sync.Mutex
	history txncheck.History
}

// begin names a transaction and adds it to the history.
func (p *pipeline) begin(client string) *txncheck.Txn {
	p.mu.Lock()
	defer p.mu.Unlock()
	txn := txncheck.Txn{Name: fmt.Sprintf("%s#%d", client, len(p.history.Txns))}
	p.history.Txns[txn.Name] = txn
	return &txn
}

func (p *pipeline) record(txn *txncheck.Txn, outcome txncheck.Outcome) {
	txn.Outcome = outcome
	if outcome == txncheck.Unknown {
		txn.CommitAt = time.Now()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.history.Txns[txn.Name] = *txn
}

// newRecord adds a write to txn. Its value is JSON, so that HTTP readers get it unchanged.
func newRecord(txn *txncheck.Txn, r *rand.Rand, topic string) *kgo.Record {
	value := strconv.Quote(fmt.Sprintf("%s/%d", txn.Name, len(txn.Writes)))
	txn.Writes = append(txn.Writes, value)
	return &kgo.Record{Topic: topic, Partition: r.Int32N(stagePartitions), Value: []byte(value)}
}

func (p *pipeline) options(more ...kgo.Opt) []kgo.Opt {
	return append(p.cluster.kafkaOptions(
		kgo.SeedBrokers(p.cluster.Kafka...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(250*time.Millisecond), kgo.MetadataMaxAge(2*time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond),
	), more...)
}

// produceUntilKilled is ProduceSync, except that it does not wait for batches in flight once
// ctx has ended. Those fail only when the client is closed.
func produceUntilKilled(ctx context.Context, cl *kgo.Client, records ...*kgo.Record) error {
	done := make(chan error, 1)
	go func() { done <- cl.ProduceSync(ctx, records...).FirstErr() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// writePlain produces records without transactions, between those of open transactions.
func (p *pipeline) writePlain(ctx context.Context, r *rand.Rand) error {
	cl, err := kgo.NewClient(p.options(kgo.WithContext(ctx))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for wait(ctx, r, 2*pipelinePause) && !p.draining.Load() {
		txn := p.begin("plain")
		record := newRecord(txn, r, stages[r.IntN(len(stages))])
		p.record(txn, txncheck.Unknown)
		if produceUntilKilled(ctx, cl, record) == nil {
			p.record(txn, txncheck.Committed)
		}
		p.scenario.lighten(r)
	}
	return nil
}

// txnClient is a transactional application that restarts after any error. Faults kill or
// pause it at its sockets, which a broker cannot tell from a killed or paused process.
type txnClient struct {
	*pipeline
	name string
	// feeder writes the first stage. Other clients are members of the consumer group.
	feeder bool
	// v1 limits the client to transaction version 1.
	v1 bool

	paused sync.RWMutex // write-locked while the client is paused
	kill   atomic.Pointer[context.CancelFunc]
}

// pausableConn sends nothing while its client is paused.
type pausableConn struct {
	net.Conn
	paused *sync.RWMutex
}

func (c pausableConn) Write(b []byte) (int, error) {
	c.paused.RLock()
	defer c.paused.RUnlock()
	return c.Conn.Write(b)
}

func (c *txnClient) run(ctx context.Context, r *rand.Rand) error {
	// A restart under the same transactional id aborts the open transaction. Under a new id,
	// only the timeout does, which is long under the light load.
	for id := 0; wait(ctx, r, pipelinePause); {
		p := c.scenario.period.Load()
		if err := c.runOnce(ctx, p, r, fmt.Sprintf("%s-%d", c.name, id)); err != nil {
			return err
		}
		if !p.light {
			id += r.IntN(2)
		}
	}
	return nil
}

// runOnce works until the client is killed or a transaction fails. A client from the full load goes on
// under the light one, so that it must itself recover. A client with the long timeout leaves when its
// period ends, after finishing its transaction.
func (c *txnClient) runOnce(ctx context.Context, p *loadPeriod, r *rand.Rand, id string) error {
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	working, leave := context.WithCancel(ctx)
	defer leave()
	timeout := 5 * time.Second
	if p.light {
		timeout = progressTimeout / 3
		defer context.AfterFunc(p.ctx, leave)()
	}
	c.kill.Store(&kill)
	opts := c.options(kgo.WithContext(ctx), kgo.TransactionalID(id), kgo.TransactionTimeout(timeout),
		kgo.Dialer(func(_ context.Context, _, addr string) (net.Conn, error) {
			conn, err := c.cluster.login.Dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			return pausableConn{conn, &c.paused}, nil
		}))
	if os.Getenv("CHAOS_TRACE") != "" {
		opts = append(opts, kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelDebug, func() string {
			return time.Now().Format("15:04:05.000 ") + id + " "
		})))
	}
	if c.v1 {
		opts = append(opts, kgo.MaxVersions(kversion.V3_7_0()))
	}
	if c.feeder {
		cl, err := kgo.NewClient(opts...)
		if err != nil {
			return err
		}
		defer cl.Close()
		c.feed(ctx, working, r, cl)
		return nil
	}
	session, err := kgo.NewGroupTransactSession(append(opts, kgo.ConsumerGroup("pipeline"), kgo.ConsumeTopics(stages[:len(stages)-1]...),
		kgo.SessionTimeout(6*time.Second), kgo.RebalanceTimeout(6*time.Second), kgo.HeartbeatInterval(500*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer session.Close()
	c.transform(ctx, working, r, session)
	return nil
}

func (c *txnClient) feed(ctx, working context.Context, r *rand.Rand, cl *kgo.Client) {
	end := func(ctx context.Context, commit kgo.TransactionEndTry) (bool, error) {
		return bool(commit), cl.EndTransaction(ctx, commit)
	}
	for wait(working, r, pipelinePause) {
		c.scenario.lighten(r)
		if c.draining.Load() {
			continue
		}
		txn := c.begin(c.name)
		records := []*kgo.Record{newRecord(txn, r, stages[0]), newRecord(txn, r, stages[0]), newRecord(txn, r, stages[0])}
		if cl.BeginTransaction() != nil || c.write(ctx, r, cl, txn, records, end) != nil {
			return
		}
	}
}

func (c *txnClient) transform(ctx, working context.Context, r *rand.Rand, session *kgo.GroupTransactSession) {
	for wait(working, r, pipelinePause) {
		inputs := session.PollFetches(working).Records()
		if len(inputs) == 0 {
			continue
		}
		txn := c.begin(c.name)
		var records []*kgo.Record
		for _, in := range inputs {
			txn.Reads = append(txn.Reads, readOf(in))
			records = append(records, newRecord(txn, r, stages[slices.Index(stages, in.Topic)+1]))
		}
		if session.Begin() != nil || c.write(ctx, r, session.Client(), txn, records, session.End) != nil {
			return
		}
	}
}

// write produces records in two parts, so that faults can strike in between, and ends the
// transaction. It aborts one transaction in five.
func (c *txnClient) write(ctx context.Context, r *rand.Rand, cl *kgo.Client, txn *txncheck.Txn, records []*kgo.Record,
	end func(context.Context, kgo.TransactionEndTry) (bool, error),
) error {
	c.record(txn, txncheck.Aborted)
	for part := range slices.Chunk(records, (len(records)+1)/2) {
		if err := produceUntilKilled(ctx, cl, part...); err != nil {
			return err
		}
		wait(ctx, r, pipelinePause/3)
	}
	commit := r.IntN(5) > 0 || c.draining.Load()
	if commit {
		c.record(txn, txncheck.Unknown)
	}
	switch committed, err := end(ctx, kgo.TransactionEndTry(commit)); {
	case err != nil:
		return err
	case committed:
		c.record(txn, txncheck.Committed)
	default:
		c.record(txn, txncheck.Aborted)
	}
	return nil
}
