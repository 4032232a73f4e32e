package kafkawire

import (
	"strings"
	"sync"
	"testing"
	"time"

	"queenmq/kafkawire/internal/errcode"
)

// shutDown stops the server in the background.
func (e *stalledEngine) shutDown(t *testing.T) (wait func()) {
	var stopping sync.WaitGroup
	e.started()
	stopping.Go(func() {
		if err := e.server.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
	return stopping.Wait
}

func TestAStoppingServerReadsABacklogWithoutAcksHoweverLongThatTakes(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		const backlog = pipelineMaxDefault + 200
		go func() {
			for range backlog {
				_, _ = c.conn.Write(c.fmt.AppendRequest(nil, plainProduce(0), 1))
			}
		}()
		wait := e.shutDown(t)
		stored := 0
		for ; stored < len(e.started()); stored++ {
			<-time.After(100 * time.Millisecond)
			e.store(stored)
		}
		wait()
		if stored != backlog {
			t.Errorf("%d of %d batches were read", stored, backlog)
		}
	})
}

func TestAStoppingServerDisconnectsAProducerWithoutAcksThatKeepsSending(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		c.send(plainProduce(0))
		wait := e.shutDown(t)
		var err error
		for began := time.Now(); err == nil && time.Since(began) < 2*lingerMax; <-time.After(33 * time.Millisecond) {
			_, err = c.conn.Write(c.fmt.AppendRequest(nil, plainProduce(0), 1))
		}
		if err == nil {
			t.Error("the connection stays open while its batches wait")
		}
		for i := range e.started() {
			e.store(i)
		}
		wait()
	})
}

func TestTenBlockedProducersLeaveMemoryForAnother(t *testing.T) {
	withStalledEngine(t, func(_ *testing.T, e *stalledEngine, c *client) {
		large := func(acks int16) []byte {
			return c.fmt.AppendRequest(nil, produceRequest(9, acks, "t", batch(nil, record{value: strings.Repeat("x", 990_000)})), 1)
		}
		frame, waiting := large(0), 0
		for range 10 {
			blocked := e.server.dial()
			go func() {
				for range 30 {
					_, _ = blocked.conn.Write(frame)
				}
			}()
			waiting = len(e.started())
		}
		if _, err := c.conn.Write(large(-1)); err != nil {
			c.t.Fatal(err)
		}
		e.store(waiting)
		c.wantProduced(1, errcode.None)
	})
}

func TestABrokerThatIsCutOffWarnsOfItsProducersWithoutAcks(t *testing.T) {
	withStalledEngine(t, func(t *testing.T, e *stalledEngine, c *client) {
		c.send(plainProduce(0))
		e.store(0)
		e.server.mu.Lock()
		for conn := range e.server.conns {
			conn.reset()
		}
		e.server.mu.Unlock()
		if logs := e.server.logs.String(); !strings.Contains(logs, "acks=0 may be lost") {
			t.Errorf("the log has no warning: %s", logs)
		}
	})
}
