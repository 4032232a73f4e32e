package suite

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Share groups (KIP-932). No case waits for a lock to expire.
var shareGroupCases = []Case{
	{"share-groups/members-split-one-partition", shareOnePartition},
	{"share-groups/new-group-starts-at-the-end", shareStartsAtEnd},
	{"share-groups/delivery-limit", shareDeliveryLimit},
	{"share-groups/invalid-acknowledgements-change-nothing", shareInvalidAcks},
	{"share-groups/closed-session-releases-records", shareSessions},
	{"share-groups/read-committed", shareReadCommitted},
	{"share-groups/membership", shareMembership},
	{"share-groups/administration", shareAdministration},
	{"share-groups/a-name-has-one-type", shareTypeConflicts},
	{"share-groups/client-gets-every-record", shareClient},
}

func shareOnePartition(_ context.Context, t *T) {
	g := t.ShareGroup(t.Topic(1))
	g.Write(6)
	a, b := g.Join(), g.Join()
	a.Expect("0x1 1x1 2x1")
	b.Expect("3x1 4x1 5x1")
	t.WantCode("one type per offset", a.acknowledge(AckRange(0, 2, AckAccept, ackRelease, ackReject)), 0)
	b.Expect("1x2", AckRange(3, 5, AckAccept))
	t.WantCode("renew", b.acknowledge(AckRange(1, 1, AckRenew)), 0)
	a.Expect("")
	g.awaitLag(1)
	b.Expect("", AckRange(1, 1, AckAccept))
	g.awaitLag(0)
}

func shareStartsAtEnd(_ context.Context, t *T) {
	g := t.DefaultShareGroup(t.Topic(1))
	g.Write(2)
	m := g.Join()
	// Apache Kafka chooses the position during the first fetch, which may return before that.
	req := m.FetchRequest(1)
	req.MaxWaitMillis = 500
	got := m.acquired(Ask[*kmsg.ShareFetchResponse](m.Leader, req, 2))
	t.Until("a new record arrives", func() bool {
		req := m.FetchRequest(1)
		req.MaxWaitMillis = 5000
		waiting := m.Leader.Send(req, 1)
		g.Write(3)
		got = append(got, m.acquired(Answer[*kmsg.ShareFetchResponse](m.Leader, req, waiting))...)
		return len(got) > 0
	})
	if len(got) != 3 || slices.Contains(got, "0x1") {
		t.Errorf("acquired %q, want one new batch of 3 records", got)
	}
}

func shareDeliveryLimit(_ context.Context, t *T) {
	g := t.ShareGroup(t.Topic(1), "share.delivery.count.limit=2")
	g.Write(2)
	m := g.Join()
	for _, want := range []string{"0x1", "0x2"} {
		m.Expect(want)
		t.WantCode("release", m.acknowledge(AckRange(0, 0, ackRelease)), 0)
	}
	m.Expect("1x1")
}

func shareInvalidAcks(_ context.Context, t *T) {
	g := t.ShareGroup(t.Topic(1), "share.renew.acknowledge.enable=false")
	g.Write(4)
	a, b := g.Join(), g.Join()
	a.Expect("0x1 1x1 2x1")
	b.Expect("3x1")
	check := func(what string, want *kerr.Error, bad ShareAck) {
		t.WantCode(what, a.acknowledge(AckRange(0, 0, AckAccept), bad), want.Code)
	}
	check("another member's record", kerr.InvalidRecordState, AckRange(3, 3, AckAccept))
	check("renewal while it is disabled", kerr.InvalidRecordState, AckRange(1, 1, AckRenew))
	check("a reversed range", kerr.InvalidRequest, AckRange(2, 1, AckAccept))
	check("an unknown type", kerr.InvalidRequest, AckRange(1, 1, 9))
	check("no type", kerr.InvalidRequest, AckRange(1, 1))
	check("too many types", kerr.InvalidRequest, AckRange(1, 2, AckAccept, AckAccept, AckAccept))
	t.WantCode("descending ranges", a.acknowledge(AckRange(2, 2, AckAccept), AckRange(0, 0, AckAccept)), kerr.InvalidRequest.Code)
	b.Expect("")
	t.WantCode("release", a.acknowledge(AckRange(0, 2, ackRelease)), 0)
	b.Expect("0x2 1x2 2x2")
}

func shareSessions(_ context.Context, t *T) {
	g := t.ShareGroup(t.Topic(1))
	g.Write(2)
	a, b := g.Join(), g.Join()
	withEpoch := func(epoch int32) int16 {
		m := *a
		m.SessionEpoch = epoch
		return m.acknowledge(AckRange(1, 1, AckAccept))
	}
	t.WantCode("before the session is open", withEpoch(1), kerr.ShareSessionNotFound.Code)
	t.WantCode("opening with ShareAcknowledge", withEpoch(0), kerr.InvalidShareSessionEpoch.Code)
	a.Expect("0x1 1x1")
	t.WantCode("a skipped epoch", withEpoch(a.SessionEpoch+1), kerr.InvalidShareSessionEpoch.Code)
	a.closeSession(AckRange(0, 0, AckAccept))
	b.Expect("1x2")
	t.WantCode("after the session is closed", withEpoch(1), kerr.ShareSessionNotFound.Code)
	b.Leader.Close()
	a.Expect("1x3")
}

func shareReadCommitted(_ context.Context, t *T) {
	g := t.ShareGroup(t.Topic(1), "share.isolation.level=read_committed")
	p := t.TxnProducer(TxnV2)
	p.Write(g.Topic, 0, "aborted")
	p.Abort()
	p.Write(g.Topic, 0, "committed")
	m := g.Join()
	// Apache Kafka also acquires the markers, at offsets 1 and 3, and the client skips them.
	fetch := func() []string {
		got := m.acquired(Ask[*kmsg.ShareFetchResponse](m.Leader, m.FetchRequest(10), 2))
		return slices.DeleteFunc(got, func(record string) bool { return record[0] == '1' || record[0] == '3' })
	}
	got := fetch()
	if len(got) > 0 {
		t.Fatalf("acquired %q before the commit", got)
	}
	p.Commit()
	t.Until("a record arrives", func() bool { got = fetch(); return len(got) > 0 })
	if !slices.Equal(got, []string{"2x1"}) {
		t.Errorf("acquired %q, want only the committed record at offset 2", got)
	}
}

func shareMembership(_ context.Context, t *T) {
	g := t.ShareGroup(t.Topic(2), "share.heartbeat.interval.ms=7000")
	a, b := g.Join(), g.Join()
	t.Until("each partition has a member", func() bool {
		return slices.Equal(slices.Sorted(slices.Values(append(a.assignment(), b.assignment()...))), []int32{0, 1})
	})
	t.Until("the group's heartbeat interval applies", func() bool { return a.heartbeat(a.Epoch).HeartbeatIntervalMillis == 7000 })
	if d := g.describe(); d.GroupState != "Stable" || d.Assignor != "simple" || len(d.Members) != 2 {
		t.Errorf("described as %+v", d)
	}
	t.WantCode("a future epoch", a.heartbeat(a.Epoch+5).ErrorCode, kerr.FencedMemberEpoch.Code)
	t.WantCode("leave", b.heartbeat(-1).ErrorCode, 0)
	t.WantCode("after leaving", b.heartbeat(b.Epoch).ErrorCode, kerr.UnknownMemberID.Code)
	t.Until("the last member has both partitions", func() bool { return len(a.assignment()) == 2 })
}

func shareAdministration(_ context.Context, t *T) {
	g := t.ShareGroup(t.Topic(1))
	g.Write(3)
	alter := func() int16 {
		return Ask[*kmsg.AlterShareGroupOffsetsResponse](g.coordinator, g.AlterRequest(0, 1), 0).ErrorCode
	}
	deleteOffsets := func() int16 {
		return Ask[*kmsg.DeleteShareGroupOffsetsResponse](g.coordinator, g.DeleteOffsetsRequest(), 0).ErrorCode
	}
	listed := func(want string) {
		if got := t.listedGroup(g.coordinator, g.Name, "share"); got != want {
			t.Errorf("listed as %q, want %q", got, want)
		}
	}
	t.WantCode("reset of a new group", alter(), 0)
	listed("share share Empty")
	m := g.Join()
	m.Expect("1x1 2x1")
	m.closeSession(AckRange(1, 2, AckAccept))
	listed("share share Stable")
	t.WantCode("reset with a member", alter(), kerr.NonEmptyGroup.Code)
	t.WantCode("deleting offsets with a member", deleteOffsets(), kerr.NonEmptyGroup.Code)
	t.WantCode("DeleteGroups with a member", t.deleteGroup(g.coordinator, g.Name), kerr.NonEmptyGroup.Code)
	t.WantCode("leave", m.heartbeat(-1).ErrorCode, 0)
	t.WantCode("reset", alter(), 0)
	t.Until("the group starts at offset 1", func() bool { return g.position().StartOffset == 1 })
	t.WantCode("deleting offsets", deleteOffsets(), 0)
	t.Until("the group has no position", func() bool { return g.position().StartOffset == -1 })
	t.WantCode("DeleteGroups", t.deleteGroup(g.coordinator, g.Name), 0)
	t.WantCode("ShareGroupDescribe", g.describe().ErrorCode, kerr.GroupIDNotFound.Code)
	listed("")
}

func shareTypeConflicts(_ context.Context, t *T) {
	tp, notFound := t.Topic(1), kerr.GroupIDNotFound.Code
	g := t.DefaultShareGroup(tp)
	t.WantCode("leave", g.Join().heartbeat(-1).ErrorCode, 0)
	c := t.Consumer(g.coordinator, g.Name, tp)
	t.WantCode("ConsumerGroupHeartbeat", c.send(c.request(0)).ErrorCode, notFound)
	t.WantCode("JoinGroup", t.joinWith(g.coordinator, JoinRequest(g.Name, "", time.Minute), 9).ErrorCode, kerr.InconsistentGroupProtocol.Code)
	t.WantCode("OffsetCommit", g.coordinator.Commit(g.Name, tp, 9, Commit{}), notFound)

	g = t.DefaultShareGroup(tp)
	t.Consumer(g.coordinator, g.Name, tp).Beat()
	t.WantCode("joining a consumer group", g.Member().heartbeat(0).ErrorCode, notFound)

	g = t.DefaultShareGroup(tp)
	t.WantCode("OffsetCommit", g.coordinator.Commit(g.Name, tp, 9, Commit{}), 0)
	t.WantCode("joining a group with committed offsets", g.Member().heartbeat(0).ErrorCode, notFound)
}

func shareClient(ctx context.Context, t *T) {
	const n = 200
	g := t.ShareGroup(t.Topic(1))
	g.Write(n)
	cl := t.Client(kgo.ShareGroup(g.Name), kgo.ConsumeTopics(g.Topic.Name), kgo.FetchMaxWait(100*time.Millisecond))
	for accepted := map[int64]bool{}; len(accepted) < n; {
		fetches := cl.PollFetches(ctx)
		t.Must(fetches.Err(), "poll")
		for r := range fetches.RecordsAll() {
			switch {
			case accepted[r.Offset] || string(r.Value) != "job":
				t.Fatalf("offset %d is repeated or has the wrong value %q", r.Offset, r.Value)
			case r.Offset%7 == 0 && r.DeliveryCount() == 1:
				r.Ack(kgo.AckRelease)
			default:
				r.Ack(kgo.AckAccept)
				accepted[r.Offset] = true
			}
		}
		t.Must(cl.FlushAcks(ctx), "acknowledge")
	}
	g.awaitLag(0)
}
