package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cases for the KIP-848 group protocol. A coordinator may compute assignments asynchronously and
// chooses the epochs itself, so the cases poll until they see the expected state.
var consumerGroupCases = []Case{
	{"consumer-groups/a-member-has-everything", soleConsumer},
	{"consumer-groups/nothing-is-given-before-it-is-let-go-of", revokeFirst},
	{"consumer-groups/heartbeats-that-are-refused", heartbeatRefusals},
	{"consumer-groups/epochs-fence-and-zero-starts-over", memberEpochs},
	{"consumer-groups/a-static-member-finds-its-place", staticConsumer},
	{"consumer-groups/commits-need-the-members-epoch", memberCommits},
	{"consumer-groups/range-and-uniform", serverAssignors},
	{"consumer-groups/an-expression-finds-topics", regexSubscription},
	{"consumer-groups/new-partitions-are-assigned", newPartitions},
	{"consumer-groups/what-admins-see-and-may", consumerAdmin},
	{"consumer-groups/an-empty-group-changes-protocol", changesProtocol},
	{"consumer-groups/two-clients-split-the-partitions", twoConsumers},
}

// consumerMember is a KIP-848 group member on a raw connection.
type consumerMember struct {
	t     *T
	w     *Wire
	group string
	id    string
	epoch int32
	owns  []string // sorted, each as "topic/partition"

	previousEpoch int32

	instance string
	topics   []string
	regex    string
	assignor string
	names    map[[16]byte]Topic
}

// Consumer returns a member that has not joined yet.
func (t *T) Consumer(w *Wire, group string, topics ...Topic) *consumerMember {
	m := &consumerMember{t: t, w: w, group: group, id: t.name("member"), names: map[[16]byte]Topic{}, topics: []string{}}
	for _, tp := range topics {
		m.knows(tp)
		m.topics = append(m.topics, tp.Name)
	}
	return m
}

func (m *consumerMember) knows(tp Topic) { m.names[tp.ID] = tp }

// request returns a full heartbeat, which includes the subscription and the owned partitions.
func (m *consumerMember) request(epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID, r.MemberEpoch, r.RebalanceTimeoutMillis = m.group, m.id, epoch, 60_000
	if m.instance != "" {
		r.InstanceID = &m.instance
	}
	if m.regex != "" {
		r.SubscribedTopicRegex = &m.regex
	} else {
		r.SubscribedTopicNames = m.topics
	}
	if m.assignor != "" {
		r.ServerAssignor = &m.assignor
	}
	r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for id, tp := range m.names {
		rt := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		rt.TopicID = id
		for _, o := range m.owns {
			if p, ok := strings.CutPrefix(o, tp.Name+"/"); ok && epoch != 0 {
				var n int32
				_, _ = fmt.Sscan(p, &n)
				rt.Partitions = append(rt.Partitions, n)
			}
		}
		if len(rt.Partitions) > 0 {
			r.Topics = append(r.Topics, rt)
		}
	}
	return r
}

func (m *consumerMember) send(r *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	return Ask[*kmsg.ConsumerGroupHeartbeatResponse](m.w, r, m.t.Max(kmsg.ConsumerGroupHeartbeat, Newest))
}

// Beat sends a full heartbeat and returns the assigned partitions. It does not update m.owns.
func (m *consumerMember) Beat() []string {
	r := m.send(m.request(m.epoch))
	if r.ErrorCode != 0 {
		m.t.Fatalf("heartbeat of %s at epoch %d returned %s: %s", m.id, m.epoch, CodeName(r.ErrorCode), deref(r.ErrorMessage))
	}
	if r.Assignment == nil {
		m.t.Fatalf("the response to a full heartbeat has no assignment")
	}
	if r.MemberEpoch < m.epoch || r.HeartbeatIntervalMillis <= 0 {
		m.t.Errorf("epoch %d after %d, interval %d ms", r.MemberEpoch, m.epoch, r.HeartbeatIntervalMillis)
	}
	if r.MemberEpoch != m.epoch {
		m.previousEpoch, m.epoch = m.epoch, r.MemberEpoch
	}
	given := []string{}
	for _, at := range r.Assignment.Topics {
		tp, ok := m.names[at.TopicID]
		if !ok {
			m.t.Fatalf("assigned a topic that nobody subscribes to: %x", at.TopicID)
		}
		for _, p := range at.Partitions {
			given = append(given, fmt.Sprintf("%s/%d", tp.Name, p))
		}
	}
	slices.Sort(given)
	return given
}

// Until sends heartbeats for m and the others, and applies their assignments, until m owns n
// partitions.
func (m *consumerMember) Until(n int, others ...*consumerMember) {
	m.t.Until(fmt.Sprintf("%s owns %d partitions", m.id, n), func() bool {
		for _, o := range append(others, m) {
			o.owns = o.Beat()
		}
		return len(m.owns) == n
	})
}

// leave sends a heartbeat with epoch -1, or -2 for a static member that will return.
func (m *consumerMember) leave(epoch int32) {
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID, r.MemberEpoch = m.group, m.id, epoch
	if m.instance != "" {
		r.InstanceID = &m.instance
	}
	a := m.send(r)
	m.t.WantCode("leave", a.ErrorCode, 0)
	if a.MemberEpoch != epoch {
		m.t.Errorf("left at epoch %d, response has epoch %d", epoch, a.MemberEpoch)
	}
	m.owns = nil
}

// describeConsumer sends ConsumerGroupDescribe for one group.
func (t *T) describeConsumer(w *Wire, group string) kmsg.ConsumerGroupDescribeResponseGroup {
	r := kmsg.NewPtrConsumerGroupDescribeRequest()
	r.Groups = []string{group}
	gs := Ask[*kmsg.ConsumerGroupDescribeResponse](w, r, t.Max(kmsg.ConsumerGroupDescribe, Newest)).Groups
	if len(gs) != 1 {
		t.Fatalf("%d descriptions of one group", len(gs))
	}
	return gs[0]
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// Place returns a new group name and a connection to its coordinator. It skips the case if the
// broker does not support KIP-848.
func (t *T) Place() (*Wire, string) {
	t.Max(kmsg.ConsumerGroupHeartbeat, Newest)
	group := t.Group()
	w := t.DialTo(t.Coordinator(group))
	// A new Apache Kafka cluster names a coordinator before the coordinator has loaded its groups.
	t.Until("the coordinator is ready", func() bool { return !kerr.IsRetriable(kerr.ErrorForCode(t.Heartbeat(w, group, "nobody", 1))) })
	return w, group
}

func soleConsumer(_ context.Context, t *T) {
	tp := t.Topic(4)
	w, group := t.Place()
	m := t.Consumer(w, group, tp)
	m.Until(4)
	t.Until("the group is stable", func() bool { m.Beat(); return t.describeConsumer(w, group).State == "Stable" })
	g := t.describeConsumer(w, group)
	if g.ErrorCode != 0 || g.AssignorName != "uniform" || g.Epoch < 1 || g.AssignmentEpoch != g.Epoch || len(g.Members) != 1 {
		t.Fatalf("described as %+v", g)
	}
	d := g.Members[0]
	if d.MemberID != m.id || d.MemberEpoch != m.epoch || d.ClientID != "compat" || !strings.HasPrefix(d.ClientHost, "/") ||
		!slices.Equal(d.SubscribedTopics, []string{tp.Name}) || deref(d.SubscribedTopicRegex) != "" || d.InstanceID != nil {
		t.Errorf("member described as %+v", d)
	}
	for what, a := range map[string]kmsg.Assignment{"assignment": d.Assignment, "target": d.TargetAssignment} {
		if len(a.TopicPartitions) != 1 || a.TopicPartitions[0].Topic != tp.Name || a.TopicPartitions[0].TopicID != tp.ID || len(a.TopicPartitions[0].Partitions) != 4 {
			t.Errorf("%s described as %+v", what, a)
		}
	}
	// A heartbeat without changes gets a response without an assignment.
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID, r.MemberEpoch = group, m.id, m.epoch
	if a := m.send(r); a.ErrorCode != 0 || a.Assignment != nil || a.MemberEpoch != m.epoch {
		t.Errorf("a short heartbeat: %+v", a)
	}
}

func revokeFirst(_ context.Context, t *T) {
	tp := t.Topic(4)
	w, group := t.Place()
	a, b := t.Consumer(w, group, tp), t.Consumer(w, group, tp)
	a.Until(4)
	b.owns = b.Beat()
	all := a.owns
	var keeps []string
	t.Until("the first member is asked to revoke partitions", func() bool { keeps = a.Beat(); b.owns = b.Beat(); return len(keeps) == 2 })
	for range 5 { // a has not revoked anything yet
		if given := b.Beat(); len(given) != 0 {
			t.Fatalf("the second member was given %v, which the first one owns", given)
		}
		if again := a.Beat(); !slices.Equal(again, keeps) {
			t.Fatalf("asked to keep %v, then %v", keeps, again)
		}
	}
	a.owns = keeps
	b.Until(2, a)
	if both := slices.Sorted(slices.Values(slices.Concat(a.owns, b.owns))); !slices.Equal(both, all) || !slices.Equal(a.owns, keeps) {
		t.Errorf("the members own %v and %v", a.owns, b.owns)
	}
	a.leave(-1)
	b.Until(4)
}

func heartbeatRefusals(_ context.Context, t *T) {
	tp := t.Topic(1)
	w, group := t.Place()
	m := t.Consumer(w, group, tp)
	f := func(what string, want int16, change func(*kmsg.ConsumerGroupHeartbeatRequest)) {
		r := m.request(0)
		change(r)
		a := m.send(r)
		t.WantCode(what, a.ErrorCode, want)
		if deref(a.ErrorMessage) == "" || a.Assignment != nil {
			t.Errorf("%s: message %q, assignment %v", what, deref(a.ErrorMessage), a.Assignment)
		}
	}
	invalid := kerr.InvalidRequest.Code
	f("an empty group", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Group = "" })
	f("no member id", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = "" })
	f("no rebalance timeout", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 })
	f("no list of owned partitions", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Topics = nil })
	f("joining with owned partitions", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: tp.ID, Partitions: []int32{0}})
	})
	f("no subscription", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = nil })
	f("an empty instance id", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = new(string) })
	f("an empty rack id", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RackID = new(string) })
	f("epoch -2 of a dynamic member", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -2 })
	f("epoch -3", invalid, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -3 })
	f("an unknown assignor", kerr.UnsupportedAssignor.Code, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = kmsg.StringPtr("nope") })
	f("leaving an unknown group", kerr.GroupIDNotFound.Code, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -1 })
	m.Until(1)
	f("an invalid regular expression", kerr.InvalidRegularExpression.Code, func(r *kmsg.ConsumerGroupHeartbeatRequest) {
		r.MemberID, r.SubscribedTopicRegex = t.name("other"), kmsg.StringPtr("a(")
	})
	f("an unknown member", kerr.UnknownMemberID.Code, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID, r.MemberEpoch = "stranger", 1 })
	f("an unknown member leaves", kerr.UnknownMemberID.Code, func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID, r.MemberEpoch = "stranger", -1 })
}

func memberEpochs(_ context.Context, t *T) {
	tp := t.Topic(2)
	w, group := t.Place()
	a, b := t.Consumer(w, group, tp), t.Consumer(w, group, tp)
	a.Until(2)
	was := a.epoch
	withBoth := a.request(was)
	b.Until(1, a)
	t.Until("both are at one epoch", func() bool { a.Beat(); b.Beat(); return a.epoch == b.epoch && a.epoch > was })
	t.WantCode("a future epoch", a.send(a.request(a.epoch+1)).ErrorCode, kerr.FencedMemberEpoch.Code)
	// The response with the new epoch may have been lost. The previous epoch is therefore accepted,
	// but only from a member that claims no partition outside its assignment.
	withBoth.MemberEpoch = a.previousEpoch
	t.WantCode("the previous epoch with a revoked partition", a.send(withBoth).ErrorCode, kerr.FencedMemberEpoch.Code)
	t.WantCode("the previous epoch", a.send(a.request(a.previousEpoch)).ErrorCode, 0)
	keeps := slices.Clone(a.owns)
	// A member that rejoins with epoch 0 and the same id gets its partitions back.
	r := a.send(a.request(0))
	t.WantCode("starting over", r.ErrorCode, 0)
	if r.Assignment == nil || r.MemberEpoch < a.epoch {
		t.Fatalf("starting over: epoch %d after %d, assignment %v", r.MemberEpoch, a.epoch, r.Assignment)
	}
	a.owns, a.epoch = nil, r.MemberEpoch
	a.Until(1, b)
	if !slices.Equal(a.owns, keeps) {
		t.Errorf("it had %v and has %v", keeps, a.owns)
	}
	b.leave(-1)
	a.Until(2)
	t.WantCode("an epoch before the previous one", a.send(a.request(was)).ErrorCode, kerr.FencedMemberEpoch.Code)
}

func staticConsumer(_ context.Context, t *T) {
	tp := t.Topic(4)
	w, group := t.Place()
	a, b := t.Consumer(w, group, tp), t.Consumer(w, group, tp)
	a.instance = t.name("instance")
	a.Until(4)
	b.Until(2, a)
	had := slices.Clone(a.owns)
	next := t.Consumer(w, group, tp)
	next.instance = a.instance
	t.WantCode("a duplicate instance ID", next.send(next.request(0)).ErrorCode, kerr.UnreleasedInstanceID.Code)
	t.WantCode("another member's instance ID", next.send(next.request(a.epoch)).ErrorCode, kerr.FencedInstanceID.Code)
	unknown := t.Consumer(w, group, tp)
	unknown.instance = t.name("instance")
	t.WantCode("an unknown instance ID", unknown.send(unknown.request(a.epoch)).ErrorCode, kerr.UnknownMemberID.Code)
	a.leave(-2)
	if given := b.Beat(); len(given) != 2 {
		t.Errorf("while a static member is away another has %v", given)
	}
	next.Until(2, b)
	if !slices.Equal(next.owns, had) {
		t.Errorf("it had %v, and has %v", had, next.owns)
	}
	t.WantCode("the old id", a.send(a.request(a.epoch)).ErrorCode, kerr.FencedInstanceID.Code)
	next.leave(-1)
	b.Until(4)
}

func memberCommits(_ context.Context, t *T) {
	tp := t.Topic(2)
	w, group := t.Place()
	v := t.Max(kmsg.OffsetCommit, 9)
	t.WantCode("before there is a group", w.Commit(group, tp, v, Commit{Offset: 1}), 0)
	a, b := t.Consumer(w, group, tp), t.Consumer(w, group, tp)
	a.Until(2)
	was := a.epoch
	b.Until(1, a)
	t.Until("both are at one epoch", func() bool { a.Beat(); b.Beat(); return a.epoch == b.epoch && a.epoch > was })
	t.WantCode("a member", w.Commit(group, tp, v, Commit{Offset: 5, Member: a.id, Generation: a.epoch}), 0)
	t.WantCode("a future epoch", w.Commit(group, tp, v, Commit{Offset: 9, Member: a.id, Generation: a.epoch + 1}), kerr.StaleMemberEpoch.Code)
	t.WantCode("without an epoch", w.Commit(group, tp, v, Commit{Offset: 9, Member: a.id, Generation: -1}), kerr.StaleMemberEpoch.Code)
	t.WantCode("an unknown member", w.Commit(group, tp, v, Commit{Offset: 9, Member: "stranger", Generation: a.epoch}), kerr.UnknownMemberID.Code)
	t.WantCode("an admin", w.Commit(group, tp, v, Commit{Offset: 9}), kerr.UnknownMemberID.Code)
	// The owner of partition 0 may commit with the older epoch only if it already owned the
	// partition in that epoch.
	owner, late := a, false
	if len(b.owns) == 1 && b.owns[0] == tp.Name+"/0" {
		owner, late = b, true
	}
	code := w.Commit(group, tp, v, Commit{Offset: 6, Member: owner.id, Generation: was})
	if late {
		t.WantCode("an older epoch, for a partition assigned after it", code, kerr.StaleMemberEpoch.Code)
	} else {
		t.WantCode("an older epoch, for a partition owned since then", code, 0) // KIP-1251
	}
	fetch := func(member *string, epoch int32) int16 {
		r := kmsg.NewPtrOffsetFetchRequest()
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group, g.MemberID, g.MemberEpoch = group, member, epoch
		r.Groups = append(r.Groups, g)
		return Ask[*kmsg.OffsetFetchResponse](w, r, min(t.Max(kmsg.OffsetFetch, Newest), 9)).Groups[0].ErrorCode
	}
	stranger := "stranger"
	t.WantCode("an admin asks", fetch(nil, -1), 0)
	t.WantCode("a member asks", fetch(&a.id, a.epoch), 0)
	t.WantCode("a member asks at another epoch", fetch(&a.id, a.epoch+1), kerr.StaleMemberEpoch.Code)
	t.WantCode("an unknown member fetches offsets", fetch(&stranger, a.epoch), kerr.UnknownMemberID.Code)
}

// serverAssignors checks the two server-side assignors. With range, a member gets the same
// partition numbers in both topics. With uniform, all members get equally many partitions.
func serverAssignors(_ context.Context, t *T) {
	for _, assignor := range []string{"range", "uniform"} {
		one, two := t.Topic(3), t.Topic(3)
		w, group := t.Place()
		a, b := t.Consumer(w, group, one, two), t.Consumer(w, group, one, two)
		a.assignor, b.assignor = assignor, assignor
		a.owns = a.Beat()
		t.Until(assignor+": all is assigned", func() bool {
			a.owns, b.owns = a.Beat(), b.Beat()
			return len(a.owns)+len(b.owns) == 6 && len(a.owns) > 0 && len(b.owns) > 0
		})
		if name := t.describeConsumer(w, group).AssignorName; name != assignor {
			t.Errorf("the assignor is %s, wanted %s", name, assignor)
		}
		for _, m := range []*consumerMember{a, b} {
			var of [2][]string
			for _, o := range m.owns {
				if p, ok := strings.CutPrefix(o, one.Name); ok {
					of[0] = append(of[0], p)
				} else {
					of[1] = append(of[1], strings.TrimPrefix(o, two.Name))
				}
			}
			switch assignor {
			case "range":
				if !slices.Equal(of[0], of[1]) {
					t.Errorf("range gave %v", m.owns)
				}
			case "uniform":
				if len(m.owns) != 3 {
					t.Errorf("uniform gave %v", m.owns)
				}
			}
		}
	}
}

func regexSubscription(_ context.Context, t *T) {
	prefix := t.name("compat-regex")
	one := t.createTopic(prefix+"-a1", 1, nil)
	t.createTopic("x"+prefix+"-a2", 1, nil) // the expression must match the whole name
	t.createTopic(prefix+"-b", 1, nil)
	w, group := t.Place()
	m := t.Consumer(w, group)
	m.knows(one)
	m.regex = prefix + "-a[0-9]"
	m.Until(1)
	for range 3 {
		m.owns = m.Beat()
		if len(m.owns) != 1 {
			t.Fatalf("assigned %v", m.owns)
		}
	}
	two := t.createTopic(prefix+"-a3", 2, nil)
	m.knows(two)
	start := time.Now()
	t.Until("a new topic is found", func() bool { t.Pause(200 * time.Millisecond); m.owns = m.Beat(); return len(m.owns) == 3 })
	t.Notef("new topic found after %s", time.Since(start).Round(10*time.Millisecond))
}

func newPartitions(ctx context.Context, t *T) {
	tp := t.Topic(1)
	w, group := t.Place()
	m := t.Consumer(w, group, tp)
	m.Until(1)
	_, err := t.Admin().CreatePartitions(ctx, 2, tp.Name)
	t.Must(err, "create partitions")
	t.Until("they are assigned", func() bool { t.Pause(200 * time.Millisecond); m.owns = m.Beat(); return len(m.owns) == 3 })
}

// listedGroup returns a group's type, protocol type and state from ListGroups, or "" if the group
// is not listed.
func (t *T) listedGroup(w *Wire, group string, types ...string) string {
	r := kmsg.NewPtrListGroupsRequest()
	r.TypesFilter = types
	for _, g := range Ask[*kmsg.ListGroupsResponse](w, r, t.Max(kmsg.ListGroups, Newest)).Groups {
		if g.Group == group {
			return g.GroupType + " " + g.ProtocolType + " " + g.GroupState
		}
	}
	return ""
}

func (t *T) deleteGroup(w *Wire, group string) int16 {
	r := kmsg.NewPtrDeleteGroupsRequest()
	r.Groups = []string{group}
	return Ask[*kmsg.DeleteGroupsResponse](w, r, t.Max(kmsg.DeleteGroups, Newest)).Groups[0].ErrorCode
}

func consumerAdmin(_ context.Context, t *T) {
	tp, other := t.Topic(1), t.Topic(1)
	w, group := t.Place()
	if g := t.describeConsumer(w, group); g.ErrorCode != kerr.GroupIDNotFound.Code {
		t.Errorf("an unknown group is described as %+v", g)
	}
	t.WantCode("the empty name", t.describeConsumer(w, "").ErrorCode, kerr.InvalidGroupID.Code)
	v := t.Max(kmsg.OffsetCommit, 9)
	m := t.Consumer(w, group, tp)
	m.Until(1)
	for _, c := range []Topic{tp, other} {
		t.WantCode("commit", w.Commit(group, c, v, Commit{Offset: 1, Member: m.id, Generation: m.epoch}), 0)
	}
	if got := t.listedGroup(w, group); got != "consumer consumer Stable" {
		t.Errorf("listed as %q", got)
	}
	if got := t.listedGroup(w, group, "classic"); got != "" {
		t.Errorf("listed among classic groups as %q", got)
	}
	d := kmsg.NewPtrDescribeGroupsRequest()
	d.Groups = []string{group}
	g := Ask[*kmsg.DescribeGroupsResponse](w, d, t.Max(kmsg.DescribeGroups, Newest)).Groups[0]
	t.WantCode("DescribeGroups", g.ErrorCode, kerr.GroupIDNotFound.Code)
	if g.State != "Dead" {
		t.Errorf("DescribeGroups: %+v", g)
	}
	t.WantCode("deleting it", t.deleteGroup(w, group), kerr.NonEmptyGroup.Code)
	od := kmsg.NewPtrOffsetDeleteRequest()
	od.Group = group
	for _, c := range []Topic{tp, other} {
		rt := kmsg.NewOffsetDeleteRequestTopic()
		rt.Topic, rt.Partitions = c.Name, []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}
		od.Topics = append(od.Topics, rt)
	}
	for _, rt := range Ask[*kmsg.OffsetDeleteResponse](w, od, 0).Topics {
		want := int16(0)
		if rt.Topic == tp.Name {
			want = kerr.GroupSubscribedToTopic.Code
		}
		t.WantCode("OffsetDelete of "+rt.Topic, rt.Partitions[0].ErrorCode, want)
	}
	// An admin client removes a KIP-848 member with the classic LeaveGroup request.
	l := kmsg.NewPtrLeaveGroupRequest()
	l.Group = group
	for _, id := range []string{"stranger", m.id} {
		lm := kmsg.NewLeaveGroupRequestMember()
		lm.MemberID = id
		l.Members = append(l.Members, lm)
	}
	left := Ask[*kmsg.LeaveGroupResponse](w, l, t.Max(kmsg.LeaveGroup, Newest)).Members
	if len(left) != 2 || left[0].ErrorCode != kerr.UnknownMemberID.Code || left[1].ErrorCode != 0 {
		t.Errorf("LeaveGroup: %+v", left)
	}
	t.WantCode("its heartbeat after", m.send(m.request(m.epoch)).ErrorCode, kerr.UnknownMemberID.Code)
	if got := t.listedGroup(w, group); got != "consumer consumer Empty" {
		t.Errorf("listed as %q", got)
	}
	if g := t.describeConsumer(w, group); g.State != "Empty" || len(g.Members) != 0 {
		t.Errorf("described as %+v", g)
	}
	t.WantCode("deleting it, now that it is empty", t.deleteGroup(w, group), 0)
	if got := t.listedGroup(w, group); got != "" {
		t.Errorf("after deletion listed as %q", got)
	}
}

func changesProtocol(_ context.Context, t *T) {
	tp := t.Topic(1)
	w, group := t.Place()
	v := t.Max(kmsg.OffsetCommit, 9)
	m := t.Consumer(w, group, tp)
	m.Until(1)
	t.WantCode("commit", w.Commit(group, tp, v, Commit{Offset: 7, Member: m.id, Generation: m.epoch}), 0)
	odd := JoinRequest(group, "", 6*time.Second)
	odd.ProtocolType = "connect"
	t.WantCode("another protocol type", t.joinWith(w, odd, t.Max(kmsg.JoinGroup, Newest)).ErrorCode, kerr.InconsistentGroupProtocol.Code)
	t.WantCode("a classic heartbeat", t.Heartbeat(w, group, m.id, m.epoch), kerr.UnknownMemberID.Code)
	m.leave(-1)
	j := t.Stable(w, group)
	if got := t.listedGroup(w, group); got != "classic consumer Stable" {
		t.Errorf("listed as %q", got)
	}
	t.WantCode("described as a consumer group", t.describeConsumer(w, group).ErrorCode, kerr.GroupIDNotFound.Code)
	if got := w.committed(group, tp, t.Max(kmsg.OffsetFetch, Newest)); got.offset != 7 {
		t.Errorf("committed %d, want 7", got.offset)
	}
	l := kmsg.NewPtrLeaveGroupRequest()
	l.Group, l.MemberID = group, j.MemberID
	lm := kmsg.NewLeaveGroupRequestMember()
	lm.MemberID = j.MemberID
	l.Members = append(l.Members, lm)
	t.WantCode("leave", Ask[*kmsg.LeaveGroupResponse](w, l, t.Max(kmsg.LeaveGroup, Newest)).ErrorCode, 0)
	m.epoch = 0
	m.Until(1)
	if got := w.committed(group, tp, t.Max(kmsg.OffsetFetch, Newest)); got.offset != 7 {
		t.Errorf("committed %d, want 7", got.offset)
	}
}

// twoConsumers runs T.split with franz-go consumers that use the KIP-848 protocol.
func twoConsumers(ctx context.Context, t *T) {
	t.Max(kmsg.ConsumerGroupHeartbeat, Newest)
	t.split(ctx, kgo.CooperativeStickyBalancer(), kgo.ServerSideBalancer())
}
