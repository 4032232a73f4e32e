//go:build long

package kafkawire

import (
	"crypto/tls"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sasl"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// openPeers returns two brokers. The second coordinates all groups, but only the first
// advertises the SASL listener.
func openPeers(t *testing.T) (front, owner *securedServer, both []queentype.Broker) {
	realm := newRealm(t)
	front, owner = realm.open(t), realm.open(t)
	both = []queentype.Broker{
		{ID: 1, PeerAddr: front.saslAddr, Endpoints: &store.Endpoints{
			PeerKey: front.cfg.Peer.Fingerprint(), Listeners: map[string]store.Address{"SASL": {Host: "public", Port: 1}, "PLAINTEXT": {Host: "one", Port: 2}},
		}},
		{ID: 2, Host: "two", PeerAddr: owner.listen(Listener{}), Endpoints: &store.Endpoints{PeerKey: owner.cfg.Peer.Fingerprint()}},
	}
	owner.fake.setSelf(2)
	for _, d := range []*securedServer{front, owner} {
		d.fake.setBrokers(both...)
		d.fake.setCoordinator(2)
	}
	realm.grant("u", access.Read, access.Group("g"), access.Topic("t"))
	return front, owner, slices.Clone(both)
}

func TestListenersAdvertiseTheirOwnAddresses(t *testing.T) {
	t.Parallel()
	front, _, _ := openPeers(t)
	for want, c := range map[string]*client{"public coordinator=public": front.as("u"), "one two coordinator=two": front.dial()} {
		got := ""
		for _, b := range ask[*kmsg.MetadataResponse](c, kmsg.NewPtrMetadataRequest()).Brokers {
			got += b.Host + " "
		}
		got += "coordinator=" + ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}).Host
		if got != want {
			t.Errorf("advertised %q, want %q", got, want)
		}
	}
}

func TestNewPeerIsAwaited(t *testing.T) {
	t.Parallel()
	for after, want := range map[time.Duration]bool{time.Millisecond: true, newPeerWait - time.Millisecond: true, newPeerWait + time.Millisecond: false} {
		synctest.Test(t, func(t *testing.T) {
			d := open(t)
			register := func() { d.fake.setBrokers(queentype.Broker{ID: 2, Endpoints: &store.Endpoints{PeerKey: "key"}}) }
			defer time.AfterFunc(after, register).Stop()
			c := &conn{srv: d.Server, ctx: t.Context()}
			if got := c.awaitLivePeer("key"); got != want {
				t.Errorf("a broker that is known after %v: trusted %t, want %t", after, got, want)
			}
		})
	}
}

func TestForwardingKeepsTheUser(t *testing.T) {
	t.Parallel()
	front, owner, both := openPeers(t)
	commit := func(what string, c *client, want int16) {
		t.Helper()
		send := func() int16 {
			return committed(ask[*kmsg.OffsetCommitResponse](c, offsetCommit(9, "g", "t", 0, 5))).ErrorCode
		}
		began := time.Now()
		got := send()
		if got == errcode.NotCoordinator && got != want && time.Since(began) >= peerHelloTimeout {
			got = send() // the handshake timed out on a stalled machine
		}
		c.want(what, got, want)
	}
	// The peer port may be any kind of listener.
	for _, addr := range []string{owner.saslAddr, owner.listen(Listener{TLS: &tls.Config{}}), both[1].PeerAddr} {
		both[1].PeerAddr = addr
		front.fake.setBrokers(both[0], both[1])
		commit("with ACLs", front.as("u"), errcode.None)
		commit("without ACLs", front.as("other"), errcode.GroupAuth)
	}

	// Only a verified broker can speak for a user.
	greeting := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: coordinator.PeerSoftwareName, ClientSoftwareVersion: `{"user":"u","proof":"token"}`}
	c := owner.stranger()
	c.want("a client's greeting", ask[*kmsg.ApiVersionsResponse](c, greeting).ErrorCode, errcode.InvalidRequest)
	c.refuses(oneRecord())
	owner.fake.setBrokers(both[1])
	commit("from a broker that is not live", front.as("u"), errcode.NotCoordinator)
	known := slices.Clone(both)
	time.AfterFunc(100*time.Millisecond, func() { owner.fake.setBrokers(known...) })
	commit("from a broker that has just started", front.as("u"), errcode.None)
	both[1].Endpoints = &store.Endpoints{PeerKey: "another key"}
	front.fake.setBrokers(both[0], both[1])
	commit("to a broker with the wrong key", front.as("u"), errcode.NotCoordinator)

	// A broker without a key checks no ACLs, so it gets only superusers' requests.
	both[1].Endpoints = nil
	front.fake.setBrokers(both...)
	commit("to a broker without a key", front.as("other"), errcode.NotCoordinator)
	front.realm.must(front.realm.CreateUser(t.Context(), nil, "root", "secret", true))
	owner.realm.grant(access.AnonymousUser, access.Read, access.Group("g"), access.Topic("t")) // unlike such a broker, this one does check them
	c = front.stranger()
	c.login(sasl.Plain, "\x00root\x00secret")
	commit("from a superuser to a broker without a key", c, errcode.None)
}
