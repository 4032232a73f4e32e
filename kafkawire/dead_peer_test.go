package kafkawire

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// The dead broker stays registered, and keeps its groups, until its heartbeat expires.
func TestClientsAreNotSentToADeadBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		accepted := make(chan net.Conn, 1)
		accepted <- here
		d := open(t, func(c *Config) {
			c.PeerDial = func(context.Context, string) (net.Conn, error) {
				select {
				case conn := <-accepted:
					return conn, nil
				default:
					return nil, syscall.ECONNREFUSED
				}
			}
		})
		d.fake.setBrokers(queentype.Broker{ID: 1, Host: "one.test", Port: 9092}, queentype.Broker{ID: 2, Host: "two.test", Port: 9092, PeerAddr: "two"})
		d.fake.setCoordinator(2)
		c := d.dial()
		want := func(when string, brokers int, coordinator int32) {
			t.Helper()
			synctest.Wait()
			if got := ask[*kmsg.MetadataResponse](c, kmsg.NewPtrMetadataRequest()).Brokers; len(got) != brokers {
				t.Errorf("%s: brokers %+v, want %d", when, got, brokers)
			}
			if got := ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}); got.ErrorCode != 0 || got.NodeID != coordinator {
				t.Errorf("%s: coordinator %+v, want %d", when, got, coordinator)
			}
		}
		<-time.After(time.Second)
		want("before the crash", 2, 2)
		_ = there.Close()
		time.AfterFunc(6*time.Second, func() { d.fake.setCoordinator(1) })
		want("after the crash", 1, 1)
	})
}
