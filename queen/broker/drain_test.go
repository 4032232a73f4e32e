//go:build long

package broker

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/compat/testkit/poll"
)

func TestAStoppingBrokerServesUntilItsLoadBalancerHasNoticed(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	cfg.Settings = DefaultSettings()
	cfg.Settings.KafkaGroupDrain, cfg.Settings.ShutdownTimeout = time.Hour, 2*time.Hour
	unprobed, probed, last := start(t, cfg), start(t, cfg), start(t, cfg)
	for _, b := range []*Broker{unprobed, probed} {
		poll.Until(t, "three brokers", func() bool { return len(b.Engine().Cluster().Brokers) == 3 })
	}
	check(t, unprobed.Close(t.Context()))

	url := "http://" + probed.HTTPAddr()
	wantBody(t, url+"/readyz", "200 OK")
	closed := make(chan error, 1)
	go func() { closed <- probed.Close(t.Context()) }()
	poll.Until(t, "readiness fails", func() bool {
		got, err := get(url + "/readyz")
		check(t, err)
		return strings.HasPrefix(got, "503")
	})
	poll.Until(t, "one broker", func() bool { return len(last.Engine().Cluster().Brokers) == 1 }) // without a drain, the ports close now
	wantBody(t, url+"/livez", "200 OK")
	res, err := http.Post(url+"/api/v1/push", "application/json", strings.NewReader(`{"items":[{"queue":"q","payload":1}]}`))
	check(t, err)
	check(t, res.Body.Close())
	if res.StatusCode != http.StatusCreated || !res.Close {
		t.Errorf("a push during the drain has status %d, and closes its connection: %t", res.StatusCode, res.Close)
	}
	check(t, last.Close(t.Context()), <-closed) // the drain ends when no other broker is left
}

func TestAStoppingBrokerStillForwardsGroupRequests(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	cfg.AdvertisedAddr, cfg.Settings = "127.0.0.1:1", DefaultSettings() // shared, and never dialed
	cfg.Settings.KafkaGroupDrain, cfg.Settings.ShutdownTimeout = time.Hour, 2*time.Hour
	stopping, other := start(t, cfg), start(t, cfg)
	listed := func(b *Broker) int { return len(b.Engine().Cluster().Brokers) }
	poll.Until(t, "both list two brokers", func() bool { return listed(stopping) == 2 && listed(other) == 2 })
	wantBody(t, "http://"+stopping.HTTPAddr()+"/readyz", "200 OK")
	closed := make(chan error, 1)
	go func() { closed <- stopping.Close(t.Context()) }()
	poll.Until(t, "the other lists only itself", func() bool { return listed(other) == 1 })

	group := "g"
	poll.Until(t, "a group on the other broker", func() bool {
		group += "g"
		at := stopping.Engine().Coordinator(group)
		return at.Known && at.Broker.ID == other.Engine().Cluster().Self
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(stopping.KafkaAddr()), kgo.MaxVersions(kversion.V4_0_0()))
	check(t, err)
	defer client.Close()
	poll.NoError(t, "a heartbeat through the stopping broker", func() error {
		res, err := (&kmsg.HeartbeatRequest{Group: group, MemberID: "m"}).RequestWith(t.Context(), client.SeedBrokers()[0])
		check(t, err)
		if res.ErrorCode != kerr.UnknownMemberID.Code { // only the coordinator knows that
			return fmt.Errorf("error code %d", res.ErrorCode)
		}
		return nil
	})
	check(t, other.Close(t.Context()), <-closed)
}
