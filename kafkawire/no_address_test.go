package kafkawire

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/inprocess"
	"queenmq/compat/testkit/poll"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// fixedView is an engine whose view of the cluster survives late heartbeats.
type fixedView struct {
	Engine
	cluster queentype.Cluster
}

func (e *fixedView) Cluster() queentype.Cluster { return e.cluster }

func TestMetadataOmitsEnginesWithoutAnAddress(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	embedded := startStoringBroker(t, db)
	embedded.createTopic("t", 4)
	wantOnly := func(c *client, id int32) {
		t.Helper()
		got := ask[*kmsg.MetadataResponse](c, metadataRequest(12, false, "t"))
		ledByOther := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader != id }
		if len(got.Brokers) != 1 || got.Brokers[0].NodeID != id || got.ControllerID != id || slices.ContainsFunc(got.Topics[0].Partitions, ledByOther) {
			t.Errorf("brokers %+v, controller %d, partitions %+v; want only broker %d", got.Brokers, got.ControllerID, got.Topics[0].Partitions, id)
		}
	}
	wantOnly(embedded.client, embedded.engine.Cluster().Self) // there is no other broker to name

	e := inprocess.Engine(t, queen.Config{DB: storetest.Open(t, db), Broker: queentype.BrokerConfig{ID: 7, Host: "queen.test", Port: 9092}})
	for _, engine := range []*queen.Engine{e, embedded.engine.Engine} {
		view := &fixedView{Engine: engine}
		poll.Until(t, "the two see each other", func() bool {
			view.cluster = engine.Cluster()
			return len(view.cluster.Brokers) == 2
		})
		wantOnly(open(t, func(c *Config) { c.Engine = view }).dial(), 7)
	}
}

// foreignCoordinator is an engine whose groups belong to another engine, which has no address.
type foreignCoordinator struct{ Engine }

func (foreignCoordinator) Coordinator(string) queentype.Coordination {
	return queentype.Coordination{Known: true, Broker: queentype.Broker{ID: 9}}
}

func TestFindCoordinatorDoesNotNameAnEngineWithoutAnAddress(t *testing.T) {
	t.Parallel()
	c := open(t, func(c *Config) { c.Engine = foreignCoordinator{c.Engine} }).dial()
	got := ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"})
	if got.ErrorCode != errcode.CoordinatorNotAvailable {
		t.Errorf("error code %d and address %s:%d, want COORDINATOR_NOT_AVAILABLE", got.ErrorCode, got.Host, got.Port)
	}
}
