package forward

import (
	"context"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/peerlink"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// A broker that has lost PostgreSQL cannot read the registration of one that starts later. If it was alone, it would
// take its loss for an outage, and keep its clients. So the new broker introduces itself, and then reports its health
// over that connection. It serves no calls there.
//
// The receiver does not know the sender's key. The sender proves that it has read the database by repeating the
// receiver's row: u128 instance | i64 time of the heartbeat in µs. The reply is one byte.
const (
	introductionBytes = 16 + 8

	accepted byte = 1
	// outdated means that the receiver has committed heartbeats since. It either has read the sender's
	// registration, or uses another database, of which the sender has a copy.
	outdated byte = 2
)

var errOutdated = errors.New("the broker has sent later heartbeats")

// introduce keeps introducing this broker to one that was registered before it, whenever that one is not listed. It
// stops once the other broker has read this one's registration, or has been replaced.
func (r *Router) introduce(ctx context.Context, row store.BrokerRow, dial Dialer) {
	to := queentype.Broker{ID: row.ID, PeerAddr: row.PeerAddr, Endpoints: row.Endpoints}
	if !exchangesHealth(to) {
		return
	}
	isLinked := func(p *peer) bool { return p.Endpoints.PeerKey == to.Endpoints.PeerKey && p.link.Load() != nil }
	for attempts, seenAt := 0, time.Now(); ctx.Err() == nil && time.Since(seenAt) < droppedMax; attempts++ {
		listed := r.cfg.Brokers.Cluster().Brokers
		i := slices.IndexFunc(listed, func(b queentype.Broker) bool { return b.PeerAddr == to.PeerAddr })
		switch {
		case i < 0:
			err := r.reportTo(ctx, to, row, dial)
			if errors.Is(err, errOutdated) {
				return
			}
			if err == nil {
				seenAt = time.Now()
			}
		case listed[i].Endpoints == nil, listed[i].Endpoints.PeerKey != to.Endpoints.PeerKey, slices.ContainsFunc(r.view.Load().linked, isLinked):
			return
		}
		delay.Sleep(ctx, redial.Delay(attempts))
	}
}

// reportTo sends an introduction. If it is accepted, reportTo reports this broker's health until the connection ends.
func (r *Router) reportTo(ctx context.Context, to queentype.Broker, row store.BrokerRow, dial Dialer) error {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	nc, err := dial(dialing, to, cluster.IntroductionProtocol)
	if err != nil {
		return err
	}
	defer func() { _ = nc.Close() }()
	keep := context.AfterFunc(dialing, func() { _ = nc.Close() })
	if _, err := nc.Write(binary.BigEndian.AppendUint64(row.Instance[:], uint64(row.HeartbeatAt.UnixMicro()))); err != nil {
		return err
	}
	var reply [1]byte
	if _, err := io.ReadFull(nc, reply[:]); err != nil {
		return err
	}
	if reply[0] != accepted {
		return errOutdated
	}
	keep()
	status := func() peerlink.Status { return max(r.status(), peerlink.Unavailable) } // so that no call is handled
	peerlink.Serve(ctx, nc, peerlink.Handler{Status: status, Report: r.report, StallMax: r.stallMax})
	return nil
}

// ServeIntroduction follows the health of a broker that has introduced itself, until it disconnects or ctx ends. The
// other end of nc may be anyone.
func (r *Router) ServeIntroduction(ctx context.Context, nc net.Conn) {
	keep := time.AfterFunc(dialTimeout, func() { _ = nc.Close() }).Stop
	defer keep()
	var introduction [introductionBytes]byte
	instance := r.cfg.Brokers.Instance()
	if _, err := io.ReadFull(nc, introduction[:]); err != nil || subtle.ConstantTimeCompare(introduction[:16], instance[:]) != 1 {
		return
	}
	heartbeatAt, now := time.UnixMicro(int64(binary.BigEndian.Uint64(introduction[16:]))), r.cfg.Health.Now()
	if now.HeartbeatAt().Sub(heartbeatAt) > store.BrokerDeadAfter {
		_, _ = nc.Write([]byte{outdated}) // after an error, the sender asks again
		return
	}
	if now.State != health.Unavailable && now.State != health.CutOff {
		return // its next heartbeat will commit or fail
	}
	if _, err := nc.Write([]byte{accepted}); err != nil {
		return
	}
	link, err := peerlink.Connect(ctx, nc)
	if err != nil {
		return
	}
	keep()
	p := &peer{}
	p.link.Store(link)
	r.introduced.Store(p, nil)
	defer r.introduced.Delete(p)
	<-link.Done()
	r.cfg.Log.Debug("the connection of a broker that introduced itself has ended", "reason", link.Close())
}
