package kafkawire

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// As in Kafka, the first FindCoordinator for a group creates the offsets topic.
func TestOffsetsTopicIsListedAsInternal(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	c := d.dial()
	find := at(kmsg.NewPtrFindCoordinatorRequest(), 6)
	find.CoordinatorKeys = []string{"g"}
	topics := func() (names []string, internal []bool) {
		t.Helper()
		req := at(kmsg.NewPtrMetadataRequest(), 13)
		for _, topic := range ask[*kmsg.MetadataResponse](c, req).Topics {
			names, internal = append(names, *topic.Topic), append(internal, topic.IsInternal)
		}
		return names, internal
	}
	find.CoordinatorType = coordinatorOfTransaction
	ask[*kmsg.FindCoordinatorResponse](c, find)
	if names, _ := topics(); len(names) != 1 {
		t.Fatalf("topics %q before the first FindCoordinator", names)
	}
	find.CoordinatorType = coordinatorOfGroup
	for range 2 {
		c.want("FindCoordinator", ask[*kmsg.FindCoordinatorResponse](c, find).Coordinators[0].ErrorCode, errcode.None)
		names, internal := topics()
		if len(names) != 2 || names[0] != offsetsTopic || !internal[0] || internal[1] {
			t.Fatalf("topics %q, internal %v", names, internal)
		}
	}
	produce := produceRequest(9, -1, offsetsTopic, batch(nil, record{value: "x"}))
	c.want("Produce by name", produced(ask[*kmsg.ProduceResponse](c, produce)).ErrorCode, errcode.InvalidTopic)
	if d.end(offsetsTopic, 0) != 0 {
		t.Error("something was stored")
	}
}

// FindCoordinator succeeds without a database, and retries the creation only after a
// backoff.
func TestOffsetsTopicCreationBacksOff(t *testing.T) {
	t.Parallel()
	d := open(t)
	c := d.dial()
	find := at(kmsg.NewPtrFindCoordinatorRequest(), 6)
	find.CoordinatorKeys = []string{"g"}
	d.fake.setFail(queentype.ErrUnavailable)
	c.want("FindCoordinator", ask[*kmsg.FindCoordinatorResponse](c, find).Coordinators[0].ErrorCode, errcode.None)
	d.fake.setFail(nil)
	c.want("FindCoordinator", ask[*kmsg.FindCoordinatorResponse](c, find).Coordinators[0].ErrorCode, errcode.None)
	if d.fake.created != 0 {
		t.Fatal("created right after a failure")
	}
	d.offsetsTopicRetryAt.Store(time.Now().Unix())
	c.want("FindCoordinator", ask[*kmsg.FindCoordinatorResponse](c, find).Coordinators[0].ErrorCode, errcode.None)
	if d.fake.created != 1 {
		t.Fatal("not created ten seconds later")
	}
}

// slowCreations takes half of offsetsTopicTimeout to create a topic.
type slowCreations struct{ *fake }

func (e slowCreations) CreateQueue(ctx context.Context, n queentype.NewQueue) (queentype.Queue, error) {
	if err := delay.Sleep(ctx, offsetsTopicTimeout/2); err != nil {
		return queentype.Queue{}, err
	}
	return e.fake.CreateQueue(ctx, n)
}

// librdkafka closes its bootstrap connection right after it has sent FindCoordinator.
func TestOffsetsTopicIsCreatedForAClientThatDisconnects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.Engine = slowCreations{c.Engine.(*fake)} })
		c := d.dial()
		c.send(&kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
		synctest.Wait()
		_ = c.conn.Close()
		<-time.After(offsetsTopicTimeout)
		if got := ask[*kmsg.MetadataResponse](d.dial(), at(kmsg.NewPtrMetadataRequest(), 13)).Topics; len(got) != 1 {
			t.Errorf("the topics are %+v", got)
		}
	})
}

func TestMetadataNeverCallsTheOffsetsTopicUnknown(t *testing.T) {
	t.Parallel()
	d := open(t)
	c := d.dial()
	lookUp := &kmsg.MetadataRequest{Version: 13, Topics: []kmsg.MetadataRequestTopic{{Topic: new(offsetsTopic)}}}
	d.fake.setFail(queentype.ErrUnavailable)
	ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
	c.want("without a database", ask[*kmsg.MetadataResponse](c, lookUp).Topics[0].ErrorCode, errcode.LeaderNotAvailable)
	d.fake.setFail(nil)
	c.want("right after the failure", ask[*kmsg.MetadataResponse](c, lookUp).Topics[0].ErrorCode, errcode.None)
}
