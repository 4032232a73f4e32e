//go:build long

package upgrade

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

// The first release stores no group members, and may give a stored member's partitions to others.
// Once it has coordinated a group, the stored members must not be restored.
func TestMembersAreForgottenAfterTheReleasedBrokerCoordinated(t *testing.T) {
	t.Parallel()
	db := externalDatabase(t)
	cfg := broker.Config{DatabaseURL: db.url}
	old, current := start(t, firstRelease.binary, cfg), start(t, currentBinary, cfg)
	join := &kmsg.JoinGroupRequest{
		InstanceID: new("i"), SessionTimeoutMillis: 600_000, ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "p"}},
	}
	heartbeat, raw, attempts := &kmsg.HeartbeatRequest{}, current.raw(t), 0
	poll.Until(t, "a group at the new broker", func() bool {
		attempts++
		join.Group = fmt.Sprint("g", attempts)
		resp, err := join.RequestWith(t.Context(), raw)
		check(t, err)
		heartbeat.Group, heartbeat.MemberID, heartbeat.Generation = join.Group, resp.MemberID, resp.Generation
		return resp.ErrorCode == 0
	})
	heartbeatAt := func(n node) (code int16) {
		raw := n.raw(t)
		poll.Until(t, "the group to move", func() bool {
			resp, err := heartbeat.RequestWith(t.Context(), raw)
			check(t, err)
			code = resp.ErrorCode
			return !kerr.IsRetriable(kerr.ErrorForCode(code))
		})
		return code
	}
	check(t, current.Stop(timeout))
	equal(t, "the member is stored", db.column(t, `SELECT (count(*) > 0)::text FROM group_records`), "[true]")
	equal(t, "heartbeat at the released broker", heartbeatAt(old), "25")
	check(t, old.Stop(timeout))
	equal(t, "heartbeat at the next broker", heartbeatAt(start(t, currentBinary, cfg)), "25")
}
