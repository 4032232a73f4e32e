//go:build long

package kafkawire

import (
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sasl"
	"queenmq/queen/access"
)

// Every change here is made through another broker.
func TestRevocationEndsWaitingRequests(t *testing.T) {
	t.Parallel()
	realm := newRealm(t)
	d, remote := realm.open(t), realm.otherBroker()
	fetch := fetchRequest(12, "t", 0, 5*time.Minute)
	park := func(c *client) int32 {
		reads := func() int {
			d.fake.mu.Lock()
			defer d.fake.mu.Unlock()
			return d.fake.reads
		}
		before, corr := reads(), c.send(fetch)
		poll.Until(t, "the fetch waits", func() bool { return reads() > before })
		return corr
	}
	consumer, member, admin := d.as("u"), d.as("u"), d.dial()
	remote.grant("u", access.Read, access.Group("g"), access.Topic("t"))
	fetching := park(consumer) // the grant works at once
	leader, join := admin.joinAsLeader("g"), joinGroup(3, "g", "")
	joining := member.send(join)
	poll.Until(t, "the join waits", func() bool {
		return len(ask[*kmsg.DescribeGroupsResponse](admin, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).Groups[0].Members) > len(leader.Members)
	})
	remote.revokeAll()
	start := time.Now()
	consumer.want("Fetch", fetched(consumer.receive(fetch, fetching).(*kmsg.FetchResponse)).ErrorCode, errcode.TopicAuth)
	member.want("JoinGroup", member.receive(join, joining).(*kmsg.JoinGroupResponse).ErrorCode, errcode.GroupAuth)
	t.Logf("revoked after %v", time.Since(start))

	remote.must(remote.CreateUser(t.Context(), nil, "root", "old", true))
	root := d.stranger()
	root.want("login", root.login(sasl.Plain, "\x00root\x00old").ErrorCode, errcode.None)
	remote.must(remote.UpdateUser(t.Context(), nil, "root", new("new"), nil))
	root.closed()

	remote.grant(access.AnonymousUser, access.Read, access.Topic("t")) // root has ended its time as a superuser
	park(admin)
	remote.must(remote.DeleteUser(t.Context(), nil, access.AnonymousUser))
	_, _ = io.Copy(io.Discard, admin.conn) // until it is closed
	d.dial().refuses(kmsg.NewPtrMetadataRequest())
}
