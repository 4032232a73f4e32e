package kafkawire

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
)

func TestOneUserCannotFillABrokerWideTable(t *testing.T) {
	t.Parallel()
	realm := newRealm(t)
	realm.grant("*", access.All, access.Topic("*"), access.Group("*"))
	shareFetch := func(c *client, group string) int16 {
		return ask[*kmsg.ShareFetchResponse](c, shareFetchRequest(group, [16]byte{1}, 0)).ErrorCode // no such topic
	}
	classicJoin := func(c *client, group string) int16 {
		return ask[*kmsg.JoinGroupResponse](c, joinGroup(3, group, "")).ErrorCode
	}
	shareHeartbeat := func(c *client, group string) int16 {
		return ask[*kmsg.ShareGroupHeartbeatResponse](c, shareJoin(group, "m", "t")).ErrorCode
	}
	consumerJoin := func(c *client, group string) int16 {
		return ask[*kmsg.ConsumerGroupHeartbeatResponse](c, &kmsg.ConsumerGroupHeartbeatRequest{
			Version: 1, Group: group, MemberID: "m", RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: []string{"t"},
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}).ErrorCode
	}
	groups, bytes := func(c *Config) { c.Groups.GroupsMax = 4 }, func(c *Config) { c.Groups.BytesMax = 4 << 10 }
	for name, c := range map[string]struct {
		limit func(*Config)
		add   func(c *client, group string) int16
		full  int16
	}{
		"share sessions":           {func(c *Config) { c.ShareSessionsMax = 4 }, shareFetch, errcode.ShareSessionLimitReached},
		"share session partitions": {func(c *Config) { c.SessionPartitionsMax = 4 }, shareFetch, errcode.ShareSessionLimitReached},
		"classic groups":           {groups, classicJoin, errcode.CoordinatorNotAvailable},
		"consumer groups":          {groups, consumerJoin, errcode.CoordinatorNotAvailable},
		"share groups":             {groups, shareHeartbeat, errcode.CoordinatorNotAvailable},
		"classic group memory":     {bytes, classicJoin, errcode.CoordinatorNotAvailable},
		"consumer group memory":    {bytes, consumerJoin, errcode.CoordinatorNotAvailable},
		"share group memory":       {bytes, shareHeartbeat, errcode.CoordinatorNotAvailable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := realm.open(t, c.limit, func(c *Config) { c.Groups.InitialDelay = 0 })
			code, added := errcode.None, 0
			for ; code == errcode.None && added < 200; added++ {
				code = c.add(d.as("greedy"), strconv.Itoa(added))
			}
			if code != c.full || added < 2 {
				t.Fatalf("request %d of one user got code %d, want %d", added, code, c.full)
			}
			if code := c.add(d.as("other"), "other"); code != errcode.None {
				t.Errorf("another user got code %d", code)
			}
		})
	}
}

// A long poll that does not fit the pool for waiting requests holds memory that others need.
func TestTooManyLongPollsDoNotBlockOtherRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.InFlightBytesMax = 100 << 10 })
		d.fake.topic("t", 1)
		began := time.Now()
		for range 60 {
			d.dial().send(fetchRequest(11, "t", 0, time.Minute))
		}
		synctest.Wait()
		ask[*kmsg.MetadataResponse](d.dial(), metadataRequest(9, false, "t"))
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("a metadata request waited %v", took)
		}
	})
}

func TestARequestWithTooManyElementsClosesTheConnection(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	req := &kmsg.OffsetFetchRequest{Version: 7, Group: "g", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: make([]int32, requestElementsMax-1)}}}
	c := d.dial()
	if got := ask[*kmsg.OffsetFetchResponse](c, req).Topics[0].Partitions; len(got) != 1 {
		t.Errorf("a repeated partition is listed %d times", len(got))
	}
	req.Topics[0].Partitions = make([]int32, requestElementsMax)
	c.send(req)
	c.closed()
}
