//go:build release

package consume_test

import (
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestExpiredLockBecomesADeadLetterInABlock(t *testing.T) {
	t.Parallel()
	l := openOrders(t, storetest.Isolated(t))
	l.configure(queentype.OptionsPatch{MaxDeliveries: new(1)})
	pushOrders(t, l.Broker, 0, 1100, queentype.Queued)
	l.Want(len(l.pop(queentype.PopRequest{Group: "u", Ordered: new(false), Partition: "order-1050", Lease: 10 * time.Minute}, 1)), 1)
	l.visit()
	l.pass(10 * time.Minute)
	l.visit()
	poll.Until(t, "the sweep has stored the dead letter", func() bool { return l.Count(`dead_letters`) == 1 })
}
