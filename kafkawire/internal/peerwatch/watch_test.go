package peerwatch

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"queenmq/queen/queentype"
)

// remote is the other broker's port.
type remote struct {
	refusing, full atomic.Bool
	dials          atomic.Int64
	conn           atomic.Pointer[net.Conn]
}

func (r *remote) dial(context.Context, string) (net.Conn, error) {
	r.dials.Add(1)
	if r.refusing.Load() {
		return nil, syscall.ECONNREFUSED
	}
	here, there := net.Pipe()
	r.conn.Store(&there)
	if r.full.Load() {
		_ = there.Close()
	}
	return here, nil
}

func (r *remote) kill() {
	r.refusing.Store(true)
	_ = (*r.conn.Load()).Close()
}

// watch returns a function that lets time pass and then checks the state of the other broker.
func watch(t *testing.T, r *remote, host string) func(when string, wait time.Duration, down bool) {
	other := queentype.Broker{ID: 2, Host: host, PeerAddr: "two"}
	w := New(func() queentype.Cluster {
		return queentype.Cluster{Self: 1, Brokers: []queentype.Broker{{ID: 1, Host: "a", PeerAddr: "one"}, other}}
	}, r.dial)
	go w.Run(t.Context())
	return func(when string, wait time.Duration, down bool) {
		t.Helper()
		<-time.After(wait)
		synctest.Wait()
		if w.Down(other) != down {
			t.Fatalf("%s: down is %v", when, !down)
		}
	}
}

func TestBrokerIsDownFromItsDeathUntilItsRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &remote{}
		r.refusing.Store(true)
		want := watch(t, r, "b")
		want("never reached", time.Minute, false)
		r.refusing.Store(false)
		want("alive", time.Minute, false)
		for range closesMax + 1 {
			r.kill()
			want("killed", 0, true)
			r.refusing.Store(false)
			want("restarted", pollEvery, false)
		}
		r.kill()
		want("still dead", DownMax-time.Millisecond, true)
		want("unreachable but still registered", time.Millisecond, false)
	})
}

func TestBrokerAtItsConnectionLimitIsNotDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &remote{}
		r.full.Store(true)
		watch(t, r, "b")("closing every connection", 10*renewEvery, false)
		if n := r.dials.Load(); n > 15 {
			t.Errorf("%d connections, want one for each period", n)
		}
	})
}

func TestBrokerBehindTheSameAddressIsNotWatched(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &remote{}
		watch(t, r, "a")("alive", time.Minute, false)
		if n := r.dials.Load(); n != 0 {
			t.Errorf("%d connections", n)
		}
	})
}

func TestAPeerAddressOfSeveralBrokersIsNotWatched(t *testing.T) {
	t.Parallel()
	cl := queentype.Cluster{Self: 1}
	for i, addr := range []string{"mine", "mine", "shared", "shared", "unique"} {
		cl.Brokers = append(cl.Brokers, queentype.Broker{ID: int32(i + 1), Port: int32(i + 1), PeerAddr: addr})
	}
	if got := peerAddrs(cl); len(got) != 1 || got[0] != "unique" {
		t.Errorf("watching %q", got)
	}
}
