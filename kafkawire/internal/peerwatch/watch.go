// Package peerwatch notices at once that another broker's process has ended, seconds before its
// heartbeat expires. It keeps an idle TCP connection to each broker, which the operating system
// closes when the process dies.
//
// The result only steers clients away from that broker. Ownership of groups follows the
// heartbeats in PostgreSQL alone. A broker that was never reached, or whose host has gone silent,
// is not reported.
package peerwatch

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	// DownMax is how long a broker is reported as down. A dead broker's heartbeat expires
	// earlier, so a broker that is still registered by then is alive.
	DownMax = 7 * time.Second

	// renewEvery is how long a connection is kept. It is below the time limit for a login.
	renewEvery = 5 * time.Second
	// pollEvery is the pause between reads of the membership, and between attempts to reach a
	// broker that is down.
	pollEvery = 250 * time.Millisecond
	// closesMax is how many connections in a row a dying broker may close: the open one, and
	// one that it had yet to accept. A broker that closes more is alive and at its connection limit.
	closesMax = 2
)

// Watch tracks the other brokers. It is safe for concurrent use.
type Watch struct {
	cluster func() queentype.Cluster
	dial    func(ctx context.Context, addr string) (net.Conn, error)

	closedAt sync.Map // peer address → time.Time; present until the broker is reached again
}

// New returns a Watch that reports no broker until Run is called.
func New(cluster func() queentype.Cluster, dial func(ctx context.Context, addr string) (net.Conn, error)) *Watch {
	return &Watch{cluster: cluster, dial: dial}
}

// Down reports whether b has recently closed its connection and accepted none since.
func (w *Watch) Down(b queentype.Broker) bool { return w.down(b.PeerAddr) }

func (w *Watch) down(addr string) bool {
	at, closed := w.closedAt.Load(addr)
	return closed && time.Since(at.(time.Time)) < DownMax
}

// Run watches the registered brokers until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	stops := map[string]context.CancelFunc{} // by peer address
	for ctx.Err() == nil {
		addrs := peerAddrs(w.cluster())
		for addr, stop := range stops {
			if !slices.Contains(addrs, addr) {
				stop()
				delete(stops, addr)
			}
		}
		for _, addr := range addrs {
			if stops[addr] == nil {
				ctx, stop := context.WithCancel(ctx)
				stops[addr] = stop
				running.Go(func() { w.follow(ctx, addr) })
			}
		}
		delay.Sleep(ctx, pollEvery)
	}
}

// peerAddrs returns the peer addresses of the brokers that clients can tell apart from this one. It
// skips an address that several brokers have, as containers on different hosts can.
func peerAddrs(cl queentype.Cluster) (addrs []string) {
	self := slices.IndexFunc(cl.Brokers, func(b queentype.Broker) bool { return b.ID == cl.Self })
	owners := map[string]int{}
	for _, b := range cl.Brokers {
		owners[b.PeerAddr]++
	}
	for _, b := range cl.Brokers {
		if self >= 0 && b.PeerAddr != "" && owners[b.PeerAddr] == 1 && !advertiseAlike(b, cl.Brokers[self]) {
			addrs = append(addrs, b.PeerAddr)
		}
	}
	return addrs
}

func advertiseAlike(a, b queentype.Broker) bool {
	none := &store.Endpoints{}
	return a.Host == b.Host && a.Port == b.Port && maps.Equal(cmp.Or(a.Endpoints, none).Listeners, cmp.Or(b.Endpoints, none).Listeners)
}

// follow keeps a connection to addr until ctx ends.
func (w *Watch) follow(ctx context.Context, addr string) {
	defer w.closedAt.Delete(addr)
	for closes := 0; ctx.Err() == nil; {
		attempt, cancel := context.WithTimeout(ctx, renewEvery)
		conn, err := w.dial(attempt, addr)
		cancel()
		if err != nil {
			closes = 0
			if w.down(addr) {
				delay.Sleep(ctx, pollEvery)
			} else {
				delay.Sleep(ctx, renewEvery)
			}
			continue
		}
		w.closedAt.Delete(addr)
		if !closedByPeer(ctx, conn) {
			closes = 0
			continue
		}
		closes++
		if closes <= closesMax {
			w.closedAt.Store(addr, time.Now())
		} else {
			delay.Sleep(ctx, renewEvery)
		}
	}
}

// closedByPeer holds conn for renewEvery, and reports whether the other end closed it first.
func closedByPeer(ctx context.Context, conn net.Conn) bool {
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_ = conn.SetReadDeadline(time.Now().Add(renewEvery)) // fails only on a closed connection, as the read will
	_, err := io.Copy(io.Discard, conn)
	return ctx.Err() == nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
