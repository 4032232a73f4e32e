package suite

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var groupMigrationCases = []Case{
	{"group-migration/upgrade-and-downgrade", upgradeAndDowngrade},
	{"group-migration/a-classic-member-joins-a-consumer-group", classicJoinsConsumerGroup},
	{"group-migration/a-static-member-changes-protocol", staticMemberChangesProtocol},
	{"group-migration/groups-that-cannot-be-converted", unconvertibleGroups},
	{"group-migration/eager-client", func(_ context.Context, t *T) { t.migrateUnderClient(kgo.RangeBalancer()) }},
	{"group-migration/cooperative-client", func(_ context.Context, t *T) { t.migrateUnderClient(kgo.CooperativeStickyBalancer()) }},
}

// eagerMember is a classic member on a raw connection. It must be its group's only classic member.
type eagerMember struct {
	w          *Wire
	topic      Topic
	join       *kmsg.JoinGroupRequest
	userData   []byte // sent with its assignment
	generation int32
	leads      bool
	owns       []string // as in consumerMember
}

// newEagerMember subscribes to a topic of four partitions.
func newEagerMember(w *Wire, group string, tp Topic) *eagerMember {
	m := &eagerMember{w: w, topic: tp, join: JoinRequest(group, "", time.Minute)}
	m.join.RebalanceTimeoutMillis = 60_000
	m.join.Protocols[0].Metadata = (&kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{tp.Name}}).AppendTo(nil)
	return m
}

// poll heartbeats, and rejoins if that fails. As the leader, it takes all partitions.
func (m *eagerMember) poll() {
	t := m.w.T
	if m.join.MemberID != "" && m.heartbeat() == 0 {
		return
	}
	j := t.joinWith(m.w, m.join, t.Max(kmsg.JoinGroup, Newest))
	t.Must(kerr.ErrorForCode(j.ErrorCode), "join")
	m.join.MemberID, m.generation, m.leads, m.owns = j.MemberID, j.Generation, j.LeaderID == j.MemberID, nil
	req := &kmsg.SyncGroupRequest{
		Group: m.join.Group, MemberID: j.MemberID, InstanceID: m.join.InstanceID, Generation: j.Generation, ProtocolType: j.ProtocolType, Protocol: j.Protocol,
	}
	if m.leads {
		all := kmsg.ConsumerMemberAssignment{UserData: m.userData, Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: m.topic.Name, Partitions: []int32{0, 1, 2, 3}}}}
		req.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: j.MemberID, MemberAssignment: all.AppendTo(nil)}}
	}
	synced := Ask[*kmsg.SyncGroupResponse](m.w, req, t.Max(kmsg.SyncGroup, Newest))
	if synced.ErrorCode == kerr.RebalanceInProgress.Code {
		return
	}
	t.Must(kerr.ErrorForCode(synced.ErrorCode), "sync")
	var assigned kmsg.ConsumerMemberAssignment
	t.Must(assigned.ReadFrom(synced.MemberAssignment), "decode the assignment")
	for _, at := range assigned.Topics {
		for _, p := range at.Partitions {
			m.owns = append(m.owns, fmt.Sprintf("%s/%d", at.Topic, p))
		}
	}
}

func (m *eagerMember) heartbeat() int16 {
	req := &kmsg.HeartbeatRequest{Group: m.join.Group, MemberID: m.join.MemberID, InstanceID: m.join.InstanceID, Generation: m.generation}
	return Ask[*kmsg.HeartbeatResponse](m.w, req, m.w.T.Max(kmsg.Heartbeat, Newest)).ErrorCode
}

func (m *eagerMember) commit(generation int32) int16 {
	return m.w.Commit(m.join.Group, m.topic, 8, Commit{Offset: 1, Member: m.join.MemberID, Generation: generation})
}

// awaitHalves drives a KIP-848 member until it and a classic one have two partitions each.
func (t *T) awaitHalves(modern *consumerMember, classicOwns func() []string) {
	t.Until("each member has two partitions", func() bool {
		assigned := modern.Beat()
		owned := classicOwns()
		if slices.ContainsFunc(owned, func(p string) bool { return slices.Contains(modern.owns, p) || slices.Contains(assigned, p) }) {
			t.Fatalf("the classic member owns %v, and the other goes from %v to %v", owned, modern.owns, assigned)
		}
		modern.owns = assigned
		return len(assigned) == 2 && len(owned) == 2
	})
}

func upgradeAndDowngrade(_ context.Context, t *T) {
	tp := t.Topic(4)
	w, group := t.Place()
	classic, modern := newEagerMember(w, group, tp), t.Consumer(w, group, tp)
	classic.poll()
	if given := modern.Beat(); len(given) > 0 {
		t.Fatalf("the new member got %v, which the classic member owns", given)
	}
	t.WantCode("a commit before the rejoin", classic.commit(classic.generation), 0)
	t.awaitHalves(modern, func() []string { classic.poll(); return classic.owns })
	t.WantCode("a commit", classic.commit(classic.generation), 0)
	t.WantCode("a commit of a future generation", classic.commit(classic.generation+1), kerr.IllegalGeneration.Code)
	if got := t.listedGroup(w, group); got != "consumer consumer Stable" || classic.leads {
		t.Errorf("listed as %q; the classic member leads: %t", got, classic.leads)
	}
	types := map[int8]string{}
	for _, m := range t.describeConsumer(w, group).Members {
		types[m.MemberType] = m.MemberID
	}
	if types[0] != classic.join.MemberID || types[1] != modern.id {
		t.Errorf("members by type: %v", types)
	}
	modern.leave(-1)
	t.Until("the classic member leads again", func() bool { classic.poll(); return classic.leads && len(classic.owns) == 4 })
	if got := t.listedGroup(w, group); got != "classic consumer Stable" {
		t.Errorf("after the downgrade, listed as %q", got)
	}
}

func classicJoinsConsumerGroup(_ context.Context, t *T) {
	tp := t.Topic(4)
	w, group := t.Place()
	classic, modern := newEagerMember(w, group, tp), t.Consumer(w, group, tp)
	modern.Until(4)
	t.awaitHalves(modern, func() []string { classic.poll(); return classic.owns })
	odd := newEagerMember(w, group, tp).join
	odd.Protocols[0].Name = "other"
	t.WantCode("no common protocol", t.joinWith(w, odd, t.Max(kmsg.JoinGroup, Newest)).ErrorCode, kerr.InconsistentGroupProtocol.Code)
	t.WantCode("leave", Ask[*kmsg.LeaveGroupResponse](w, &kmsg.LeaveGroupRequest{Group: group, MemberID: classic.join.MemberID}, 2).ErrorCode, 0)
	modern.Until(4)
}

func staticMemberChangesProtocol(_ context.Context, t *T) {
	tp := t.Topic(4)
	w, group := t.Place()
	first, second, third := newEagerMember(w, group, tp), t.Consumer(w, group, tp), newEagerMember(w, group, tp)
	first.join.InstanceID, second.instance, third.join.InstanceID = new("one"), "one", new("one")
	first.poll()
	if given := second.Beat(); len(given) != 4 {
		t.Errorf("the successor got %v, want all four partitions at once", given)
	}
	t.WantCode("the replaced member", first.heartbeat(), kerr.FencedInstanceID.Code)
	second.leave(-2)
	t.Until("the group is classic again", func() bool {
		third.poll()
		return len(third.owns) == 4 && t.listedGroup(w, group) == "classic consumer Stable"
	})
}

func unconvertibleGroups(_ context.Context, t *T) {
	tp := t.Topic(4)
	for what, prepare := range map[string]func(*eagerMember){
		"another protocol type":       func(m *eagerMember) { m.join.ProtocolType = "connect" },
		"user data in the assignment": func(m *eagerMember) { m.userData = []byte("tasks") },
	} {
		w, group := t.Place()
		classic, modern := newEagerMember(w, group, tp), t.Consumer(w, group, tp)
		prepare(classic)
		classic.poll()
		t.WantCode(what, modern.send(modern.request(0)).ErrorCode, kerr.GroupIDNotFound.Code)
		t.WantCode(what+": the classic member", classic.heartbeat(), 0)
	}
}

// migrateUnderClient upgrades and downgrades the group of a classic franz-go consumer.
func (t *T) migrateUnderClient(balancer kgo.GroupBalancer) {
	tp := t.Topic(4)
	w, group := t.Place()
	var mu sync.Mutex
	var owned []string
	track := func(owns bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			mu.Lock()
			defer mu.Unlock()
			for _, p := range partitions[tp.Name] {
				name := fmt.Sprintf("%s/%d", tp.Name, p)
				owned = slices.DeleteFunc(owned, func(o string) bool { return o == name })
				if owns {
					owned = append(owned, name)
				}
			}
		}
	}
	classicOwns := func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(owned)
	}
	t.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(tp.Name), kgo.Balancers(balancer), kgo.HeartbeatInterval(100*time.Millisecond),
		kgo.OnPartitionsAssigned(track(true)), kgo.OnPartitionsRevoked(track(false)), kgo.OnPartitionsLost(track(false)))
	alone := func() bool { return len(classicOwns()) == 4 && t.listedGroup(w, group) == "classic consumer Stable" }
	t.Until("the client has all partitions", alone)
	modern := t.Consumer(w, group, tp)
	t.awaitHalves(modern, classicOwns)
	modern.leave(-1)
	t.Until("the client has all partitions again", alone)
}
