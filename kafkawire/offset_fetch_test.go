package kafkawire

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// unreadableGroups fails to load the groups of a slot.
type unreadableGroups struct{ *fake }

func (unreadableGroups) ReadGroupRecords(context.Context, []store.Fence) ([]store.SlotRecords, error) {
	return nil, queentype.ErrUnavailable
}

// aiokafka reads only the partitions, and stops on COORDINATOR_NOT_AVAILABLE there. librdkafka retries only
// COORDINATOR_LOAD_IN_PROGRESS, and may abandon a partition that has an error.
func TestAStalledOffsetFetchIsRetriedByEveryClient(t *testing.T) {
	t.Parallel()
	for stall, engine := range map[string]func(*Config){
		"slow offsets":    slowBy(100 * shortSession),
		"unloaded groups": func(c *Config) { c.Engine = unreadableGroups{c.Engine.(*fake)} },
		"outage": func(c *Config) {
			c.Engine.(*fake).setInDoubt(true)
			c.Engine = outageEngine{c.Engine.(*fake)}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := open(t, engine)
			topic := d.fake.topic("t", 1)
			for _, software := range []string{"", "sarama", "librdkafka"} {
				c := d.dialAs(software)
				for version := int16(1); version <= 10; version++ {
					what, req := fmt.Sprintf("%s, client %q, v%d", stall, software, version), offsetFetch(version, "g", "t")
					req.Groups[0].Topics[0].TopicID = topic.TopicID
					group, p := fetchedOffset(t, ask[*kmsg.OffsetFetchResponse](c, req))
					if version >= 2 {
						c.want(what+": the group", group, errcode.CoordinatorLoading)
					}
					if software == "librdkafka" && version >= 7 {
						c.want(what+": no partition", p.ErrorCode, errcode.None)
					} else {
						c.want(what+": the partition", p.ErrorCode, errcode.CoordinatorLoading)
					}
				}
			}
		})
	}
}
