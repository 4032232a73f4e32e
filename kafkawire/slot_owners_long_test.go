//go:build long

package kafkawire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/store/storetest"
)

func TestListGroupsFailsWhileASlotHasNoOwner(t *testing.T) {
	t.Parallel()
	b := startStoringBroker(t, storetest.Isolated(t))
	b.want("with all slots", ask[*kmsg.ListGroupsResponse](b.client, &kmsg.ListGroupsRequest{}).ErrorCode, errcode.None)
	b.resign()
	b.want("without slots", ask[*kmsg.ListGroupsResponse](b.client, &kmsg.ListGroupsRequest{}).ErrorCode, errcode.CoordinatorNotAvailable)
}
