package kafkawire

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// reloadingEngine lets a test act when the broker reloads the membership.
type reloadingEngine struct {
	fakeTxns
	reload atomic.Pointer[func() error]
}

func (e *reloadingEngine) Ready(context.Context) error {
	if reload := e.reload.Load(); reload != nil {
		return (*reload)()
	}
	return nil
}

// ownerPair is a cluster of two brokers. The group g has a member and no offsets, so only the second broker knows it.
type ownerPair struct {
	*client       // of the first broker
	first, second *testServer
	engine        *reloadingEngine // of the first broker
	secondHost    string
}

// openOwnerPair returns once the first broker has long seen its slots, and those of the second, unchanged.
func openOwnerPair(t *testing.T, secondHost string, secondSlots int) *ownerPair {
	t.Helper()
	p := &ownerPair{second: open(t), engine: new(reloadingEngine), secondHost: secondHost}
	ask[*kmsg.JoinGroupResponse](p.second.dial(), staticJoin("g", "", "i"))
	p.second.fake.setBrokers(queentype.Broker{ID: 1, Host: secondHost, Port: 9092})
	p.first = open(t, func(c *Config) {
		p.engine.fake, c.Engine = c.Engine.(*fake), p.engine
		c.PeerDial = p.dialSecond
	})
	p.giveSecond(secondSlots)
	<-time.After(ownersSettleAfter + 2*time.Second) // not the instant at which peerwatch renews its connection
	p.client = p.first.dial()
	return p
}

func (p *ownerPair) dialSecond(context.Context, string) (net.Conn, error) {
	if p.second.ctx.Err() != nil {
		return nil, syscall.ECONNREFUSED
	}
	here, there := net.Pipe()
	select {
	case p.second.pipes.conns <- there:
		return here, nil
	case <-p.second.ctx.Done():
		return nil, syscall.ECONNREFUSED
	}
}

// giveSecond changes the first broker's view. Without slots, the second broker is not registered.
func (p *ownerPair) giveSecond(slots int) {
	brokers := []queentype.Broker{{ID: 1, Host: "one.test", Port: 9092, Slots: groupSlots - slots}}
	if slots > 0 {
		brokers = append(brokers, queentype.Broker{ID: 2, Host: p.secondHost, Port: 9092, PeerAddr: "two", Slots: slots})
	}
	p.first.fake.setBrokers(brokers...)
	p.first.fake.setCoordinator(int32(len(brokers)))
}

func (p *ownerPair) wantGroups(when string, code int16, want ...string) {
	p.t.Helper()
	resp := ask[*kmsg.ListGroupsResponse](p.client, &kmsg.ListGroupsRequest{Version: 5})
	var got []string
	for _, g := range resp.Groups {
		got = append(got, g.Group)
	}
	if resp.ErrorCode != code || !slices.Equal(got, want) {
		p.t.Errorf("%s: groups %q with code %d, want %q with code %d", when, got, resp.ErrorCode, want, code)
	}
}

func (c *client) wantTransactions(when string, want int) {
	c.t.Helper()
	got := ask[*kmsg.ListTransactionsResponse](c, kmsg.NewPtrListTransactionsRequest())
	if got.ErrorCode != errcode.None || len(got.TransactionStates) != want {
		c.t.Errorf("%s: transactions %+v, want %d", when, got, want)
	}
}

func TestListTransactionsIgnoresTheMovesOfOtherSlots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := openOwnerPair(t, "two.test", 30)
		p.giveSecond(31)
		p.wantTransactions("after the move", 0)
	})
}

// The former coordinator already names this broker, which has yet to read that.
func TestListTransactionsNeedsTheCurrentCoordinator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := openOwnerPair(t, "two.test", 30)
		p.engine.reload.Store(new(func() error { return queentype.ErrUnavailable }))
		p.wantTransactions("without a reload", 1)
		p.engine.reload.Store(new(func() error { p.giveSecond(0); return nil }))
		p.wantTransactions("after the handover", 1)
	})
}

// The client's Metadata is older than the second broker, so the client asks only the first.
func TestListsIncludeTheSlotsOfANewBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := openOwnerPair(t, "two.test", 0)
		p.giveSecond(30)
		p.wantTransactions("after the handover", 1)
		p.wantGroups("after the handover", errcode.None, "g")
		<-time.After(ownersSettleAfter)
		p.wantTransactions("later", 0)
		p.wantGroups("later", errcode.None)
	})
}

// Metadata drops a killed broker at once, seconds before its slots move.
func TestListsDoNotLeaveEntriesToAKilledBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := openOwnerPair(t, "two.test", 30)
		p.wantGroups("before the crash", errcode.None)
		p.second.kill()
		synctest.Wait()
		if got := ask[*kmsg.MetadataResponse](p.client, kmsg.NewPtrMetadataRequest()).Brokers; len(got) != 1 {
			t.Fatalf("Metadata has the brokers %+v", got)
		}
		p.wantGroups("after the crash", errcode.CoordinatorNotAvailable)
		p.wantTransactions("after the crash", 1)
	})
}

func TestListGroupsStartsAgainIfSlotsMoveMeanwhile(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"one.test", "two.test"} {
		t.Run(host, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := openOwnerPair(t, host, 30)
				p.giveSecond(31)
				reloads := 0
				p.engine.reload.Store(new(func() error {
					reloads++
					if reloads == 2 { // both brokers have listed their groups, and neither has the one that moved
						p.giveSecond(32)
						ask[*kmsg.JoinGroupResponse](p.second.dial(), staticJoin("moved", "", "i"))
					}
					return nil
				}))
				p.wantGroups("after a move", errcode.None, "g", "moved")
			})
		})
	}
}

// A broker that cannot reload the owners may have been given slots.
func TestListGroupsNeedsCurrentOwners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := openOwnerPair(t, "two.test", 30)
		p.engine.reload.Store(new(func() error { return fmt.Errorf("not ready: %w", queentype.ErrUnavailable) }))
		p.wantGroups("without a heartbeat", errcode.CoordinatorNotAvailable)
		brokers := slices.Clone(p.first.fake.Cluster().Brokers)
		brokers[0].Cause = "wrong_object_store"
		p.first.fake.setBrokers(brokers...)
		p.wantGroups("without the object store", errcode.None)
	})
}
