package kafkawire

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// stalledEngine completes an append only when the test says so.
type stalledEngine struct {
	*fake
	server   *testServer
	mu       sync.Mutex
	items    []queentype.AppendItem
	complete []func(queentype.Appended, error)
}

func (e *stalledEngine) Append(_ context.Context, items []queentype.AppendItem) (all []*queentype.Pending) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, it := range items {
		p := queentype.NewPending()
		all, e.items, e.complete = append(all, p), append(e.items, it), append(e.complete, p.Complete)
	}
	return all
}

// started waits for the server, and returns the appends so far.
func (e *stalledEngine) started() []queentype.AppendItem {
	synctest.Wait()
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.items)
}

func (e *stalledEngine) store(i int) {
	e.started()
	e.complete[i](queentype.Appended{}, nil)
}

func withStalledEngine(t *testing.T, test func(*testing.T, *stalledEngine, *client)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := &stalledEngine{}
		e.server = open(t, func(c *Config) { e.fake, c.Engine = c.Engine.(*fake), e })
		test(t, e, e.server.dial())
	})
}

func plainProduce(acks int16) *kmsg.ProduceRequest {
	return produceRequest(9, acks, "t", batch(nil, record{value: "x"}))
}

func (c *client) wantProduced(correlation int32, want int16) {
	c.want("Produce", produced(c.receive(plainProduce(-1), correlation).(*kmsg.ProduceResponse)).ErrorCode, want)
}

func TestATimeoutHaltsThePartitionUntilTheClientPauses(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		other, idempotent := plainProduce(-1), produceRequest(9, -1, "t", batch(func(b *kmsg.RecordBatch) { b.ProducerID = 7 }, record{}))
		other.Topics[0].Partitions[0].Partition = 1
		c.send(plainProduce(-1))
		<-time.After(time.Second)
		for _, req := range []kmsg.Request{plainProduce(-1), other, idempotent} {
			c.send(req)
		}
		c.wantProduced(1, errcode.RequestTimedOut)
		if items := e.started(); !items[1].Halt.Load() || items[2].Halt.Load() || items[3].Halt != nil {
			t.Errorf("only the second batch must be halted: %+v", items)
		}
		e.complete[1](queentype.Appended{}, queentype.ErrUnavailable)
		e.store(2)
		e.store(3)
		for i, want := range []int16{errcode.NotLeaderOrFollower, errcode.None, errcode.None} {
			c.wantProduced(int32(2+i), want)
		}
		<-time.After(haltGuard)
		retry := c.send(plainProduce(-1))
		if e.started()[4].Halt.Load() {
			t.Error("the retry is halted")
		}
		e.store(4)
		c.wantProduced(retry, errcode.None)
	})
}

func TestAClientWithOneRequestInFlightRetriesOnItsConnection(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		c.wantProduced(c.send(plainProduce(-1)), errcode.RequestTimedOut)
		<-time.After(haltGuard)
		retry := c.send(plainProduce(-1))
		if items := e.started(); !items[0].Halt.Load() || items[1].Halt.Load() {
			t.Errorf("only the first attempt must be halted: %+v", items)
		}
		e.store(1)
		c.wantProduced(retry, errcode.None)
	})
}

func TestAClientThatNeverPausesAfterAFailureIsDisconnected(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		c.wantProduced(c.send(plainProduce(-1)), errcode.RequestTimedOut)
		const interval = time.Millisecond
		for i := range int(haltMax/interval) + 1 {
			<-time.After(interval)
			next := c.send(plainProduce(-1))
			if !e.started()[1+i].Halt.Load() {
				t.Fatalf("batch %d may be stored before the retry of the first", 1+i)
			}
			e.complete[1+i](queentype.Appended{}, queentype.ErrUnavailable)
			c.wantProduced(next, errcode.NotLeaderOrFollower)
		}
		c.closed()
	})
}

func TestAShortRetryBackoffEndsAHaltLater(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		c.wantProduced(c.send(plainProduce(-1)), errcode.RequestTimedOut)
		for i := 1; i <= 50; i++ {
			<-time.After(10 * time.Millisecond)
			next := c.send(plainProduce(-1))
			if halted := e.started()[i].Halt.Load(); halted != (i < 50) {
				t.Fatalf("retry %d is halted: %t", i, halted)
			}
			e.complete[i](queentype.Appended{}, queentype.ErrUnavailable)
			c.wantProduced(next, errcode.NotLeaderOrFollower)
		}
	})
}

func TestARefusalBehindASlowCommitClosesNoConnection(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		slow := plainProduce(-1)
		slow.Topics[0].Partitions[0].Partition, slow.TimeoutMillis = 1, 600_000
		for _, req := range []kmsg.Request{plainProduce(-1), slow, plainProduce(-1)} {
			c.send(req)
		}
		c.wantProduced(1, errcode.RequestTimedOut)
		<-time.After(haltMax)
		c.send(plainProduce(-1))
		e.store(1)
		for i, want := range []int16{errcode.None, errcode.RequestTimedOut, errcode.RequestTimedOut} {
			c.wantProduced(int32(2+i), want)
		}
		<-time.After(haltGuard)
		c.send(plainProduce(-1))
		if items := e.started(); !items[3].Halt.Load() || items[4].Halt.Load() {
			t.Errorf("only the retry before the last refusal must be halted: %+v", items)
		}
	})
}

func TestAHaltLastsWhileItsResponseWaitsForAnotherPartition(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		both := plainProduce(-1)
		both.Topics[0].Partitions = append(both.Topics[0].Partitions, both.Topics[0].Partitions[0])
		both.Topics[0].Partitions[1].Partition = 1
		c.send(both)
		e.started()[0].Halt.Store(true)
		e.complete[0](queentype.Appended{}, queentype.ErrIDHeld)
		<-time.After(time.Second)
		c.send(plainProduce(-1))
		if !e.started()[2].Halt.Load() {
			t.Error("a batch may be stored before its client has seen the refusal")
		}
	})
}

func TestABatchThatHasOvertakenALookupGetsItsResponseFromAClosingConnection(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		lookup, other := metadataRequest(9, false, "t"), plainProduce(-1)
		other.Topics[0].Partitions[0].Partition = 1
		for _, req := range []kmsg.Request{plainProduce(-1), lookup, other} {
			c.send(req)
		}
		e.store(1)
		e.server.mu.Lock()
		for conn := range e.server.conns {
			conn.stop(queentype.ErrClosing)
		}
		e.server.mu.Unlock()
		c.wantProduced(1, errcode.RequestTimedOut)
		c.receive(lookup, 2)
		c.wantProduced(3, errcode.None)
		c.closed()
	})
}

func TestADisconnectHaltsOnlyTheBatchesThatTheClientWillRetry(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		c.send(plainProduce(-1))
		c.send(plainProduce(0))
		e.started() // a closed pipe refuses the read deadline of a frame
		_ = c.conn.Close()
		<-time.After(disconnectGrace)
		if items := e.started(); !items[0].Halt.Load() || items[1].Halt != nil {
			t.Errorf("%+v", items)
		}
	})
}

func TestABatchWithoutAcksOutlastsItsTimeoutAndThenClosesTheConnection(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, _ *stalledEngine, c *client) {
		began := time.Now()
		c.send(plainProduce(0))
		c.closed()
		if waited := time.Since(began); waited != 5*time.Minute {
			t.Errorf("closed after %v", waited)
		}
	})
}

func TestABacklogBehindAnotherRequestSharesACommit(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		const backlog = 500
		c.send(plainProduce(0))
		meta := at(kmsg.NewPtrApiVersionsRequest(), 0)
		c.send(meta)
		var sending sync.WaitGroup
		sending.Go(func() {
			for i := range backlog {
				c.send(plainProduce(0))
				if i >= backlog/2 && i%20 == 0 {
					c.send(metadataRequest(9, false, "t"))
				}
			}
		})
		e.store(0)
		c.receive(meta, 2)
		if got := len(e.started()) - 1; got != backlog {
			t.Fatalf("%d of %d batches wait for the next commit", got, backlog)
		}
		sending.Wait()
	})
}
