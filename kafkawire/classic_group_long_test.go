//go:build long && !race

package kafkawire

import (
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
)

// A quadratic comparison of these lists would block the group for minutes. The test runs alone, because
// the race detector and parallel tests together make the linear one a hundred times slower.
func TestLongListsOfProtocolsAreComparedQuickly(t *testing.T) {
	d := open(t)
	long := func(prefix string, n int) *kmsg.JoinGroupRequest {
		r := joinGroup(3, "g", "")
		r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 600_000, 600_000 // the first member stays, however slow the machine is
		r.Protocols = nil
		for i := range n {
			p := kmsg.NewJoinGroupRequestProtocol()
			p.Name = prefix + strconv.FormatInt(int64(i), 36)
			r.Protocols = append(r.Protocols, p)
		}
		return r
	}
	began := time.Now()
	a, b := d.dial(), d.dial()
	a.want("who is first", ask[*kmsg.JoinGroupResponse](a, long("a", 90_000)).ErrorCode, errcode.None)
	b.want("who has nothing in common", ask[*kmsg.JoinGroupResponse](b, long("b", 90_000)).ErrorCode, errcode.InconsistentProtocol)
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("two joins took %v", took)
	}
}
