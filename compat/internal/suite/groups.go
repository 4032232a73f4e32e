package suite

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var groupCases = []Case{
	{"groups/coordinator-lookup", coordinatorLookup},
	{"groups/new-member-gets-79-and-an-id", memberIDRequired},
	{"groups/old-join-versions-get-an-id-at-once", joinAtOnce},
	{"groups/a-thousand-half-joins-leave-no-phantom", halfJoins},
	{"groups/join-refusals", joinRefusals},
	{"groups/heartbeat-codes", heartbeatCodes},
	{"groups/leave-waits-behind-its-join", leaveBehindJoin},
	{"groups/commit-needs-the-current-generation", commitGeneration},
	{"groups/resume-where-it-stopped", resumes},
	{"groups/two-members-split-the-partitions", twoMembers},
	{"groups/a-silent-member-is-expelled", silentMember},
	{"groups/known-after-its-last-member", knownAfterLast},
}

// Group returns a unique group name.
func (t *T) Group() string { return t.name("compat-group") }

func coordinatorLookup(_ context.Context, t *T) {
	group := t.Group()
	addr := t.Coordinator(group)
	w := t.Dial()
	offered, _ := t.offers(kmsg.FindCoordinator)
	for v := offered.Min; v <= t.Max(kmsg.FindCoordinator, Newest); v++ {
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.CoordinatorKey, req.CoordinatorKeys = group, []string{group, group + "-2"}
		r := Ask[*kmsg.FindCoordinatorResponse](w, req, v)
		if v < 4 {
			if got := fmt.Sprintf("%s:%d", r.Host, r.Port); r.ErrorCode != 0 || got != addr {
				t.Errorf("v%d: code %d, %s; want %s", v, r.ErrorCode, got, addr)
			}
			continue
		}
		if len(r.Coordinators) != 2 {
			t.Errorf("v%d: %d responses for 2 groups", v, len(r.Coordinators))
			continue
		}
		for _, c := range r.Coordinators {
			t.WantCode(fmt.Sprintf("v%d, %s", v, c.Key), c.ErrorCode, 0)
			if got := fmt.Sprintf("%s:%d", c.Host, c.Port); c.Key == group && got != addr {
				t.Errorf("v%d: %s, want %s", v, got, addr)
			}
		}
	}
}

// loadedCoordinator returns the address of a new group's coordinator once it serves the group. A
// new Apache Kafka cluster names a coordinator earlier. That coordinator first responds with
// NOT_COORDINATOR, and then accepts every heartbeat while it loads its groups.
func (t *T) loadedCoordinator(group string) string {
	addr := t.Coordinator(group)
	w := t.DialTo(addr)
	defer w.Close()
	t.Until("the coordinator rejects an unknown member", func() bool {
		err := kerr.ErrorForCode(t.Heartbeat(w, group, "nobody", 1))
		return err != nil && !kerr.IsRetriable(err)
	})
	return addr
}

const (
	// shortSession is the lowest session timeout that Apache Kafka accepts by default.
	shortSession = 6 * time.Second
	// longSession is the session and rebalance timeout of a member whose expiry is not under test.
	longSession = 2 * time.Minute
)

// longJoinRequest returns a JoinGroup request whose timeouts outlast any stall.
func longJoinRequest(group, member string) *kmsg.JoinGroupRequest {
	req := JoinRequest(group, member, longSession)
	req.RebalanceTimeoutMillis = req.SessionTimeoutMillis
	return req
}

// join sends JoinGroup, repeats it with the new member id after MEMBER_ID_REQUIRED, and returns the
// last response.
func (t *T) join(w *Wire, group, member string, version int16) *kmsg.JoinGroupResponse {
	return t.joinWith(w, longJoinRequest(group, member), version)
}

// joinShort joins as a new member with shortSession. It requests the member id with longSession,
// because an unused id expires after the session timeout too.
func (t *T) joinShort(w *Wire, group string) *kmsg.JoinGroupResponse {
	req, v := longJoinRequest(group, ""), t.Max(kmsg.JoinGroup, Newest)
	if v >= 4 {
		r := Ask[*kmsg.JoinGroupResponse](w, req, v)
		if r.ErrorCode != kerr.MemberIDRequired.Code {
			t.Fatalf("the first step of a join returned %s", CodeName(r.ErrorCode))
		}
		req.MemberID = r.MemberID
	}
	req.SessionTimeoutMillis = int32(shortSession.Milliseconds())
	return Ask[*kmsg.JoinGroupResponse](w, req, v)
}

// sessionClock tells whether a member with shortSession got an error because of a stall.
type sessionClock struct {
	renewed time.Time // just before the member's last request was sent
	stalled bool
}

// send runs a request of the member and returns its error code. It sets stalled if the time since
// the previous request explains the error: the session has expired, or the broker was unresponsive
// for so long that it gave up coordinating the group.
func (c *sessionClock) send(request func() int16) int16 {
	sent := time.Now()
	code := request()
	gap := time.Since(c.renewed)
	if code == kerr.UnknownMemberID.Code && gap >= shortSession || kerr.IsRetriable(kerr.ErrorForCode(code)) && gap >= shortSession/3 {
		c.stalled = true
	}
	c.renewed = sent
	return code
}

// stableShort joins a new group with shortSession and syncs. It starts over if a stall lets the
// member expire between the two requests.
func (t *T) stableShort() (w *Wire, group string, j *kmsg.JoinGroupResponse, clock *sessionClock) {
	for {
		group = t.Group()
		w = t.DialTo(t.loadedCoordinator(group))
		clock = &sessionClock{renewed: time.Now()}
		j = t.joinShort(w, group)
		t.Must(kerr.ErrorForCode(j.ErrorCode), "join")
		code := clock.send(func() int16 { return t.sync(w, group, j).ErrorCode })
		if !clock.stalled {
			t.Must(kerr.ErrorForCode(code), "sync")
			return w, group, j, clock
		}
	}
}

func (t *T) joinWith(w *Wire, req *kmsg.JoinGroupRequest, version int16) *kmsg.JoinGroupResponse {
	r := Ask[*kmsg.JoinGroupResponse](w, req, version)
	if r.ErrorCode == kerr.MemberIDRequired.Code && r.MemberID != "" {
		req.MemberID = r.MemberID
		r = Ask[*kmsg.JoinGroupResponse](w, req, version)
	}
	return r
}

// sync sends SyncGroup. The leader gives each member the assignment "for " plus its member id.
func (t *T) sync(w *Wire, group string, j *kmsg.JoinGroupResponse) *kmsg.SyncGroupResponse {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation = group, j.MemberID, j.Generation
	req.ProtocolType, req.Protocol = kmsg.StringPtr("consumer"), j.Protocol
	for _, m := range j.Members {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID, a.MemberAssignment = m.MemberID, []byte("for "+m.MemberID)
		req.GroupAssignment = append(req.GroupAssignment, a)
	}
	return Ask[*kmsg.SyncGroupResponse](w, req, t.Max(kmsg.SyncGroup, Newest))
}

// Stable joins as the only member and syncs.
func (t *T) Stable(w *Wire, group string) *kmsg.JoinGroupResponse {
	j := t.join(w, group, "", t.Max(kmsg.JoinGroup, Newest))
	if j.ErrorCode != 0 {
		t.Fatalf("join returned %s", CodeName(j.ErrorCode))
	}
	if s := t.sync(w, group, j); s.ErrorCode != 0 || string(s.MemberAssignment) != "for "+j.MemberID {
		t.Fatalf("sync returned %s, %q", CodeName(s.ErrorCode), s.MemberAssignment)
	}
	return j
}

// memberIDRequired checks that the first JoinGroup returns a member id without adding a member. A
// client that dies before its second JoinGroup therefore does not block the group.
func memberIDRequired(_ context.Context, t *T) {
	offered, _ := t.offers(kmsg.JoinGroup)
	for v := max(offered.Min, 4); v <= t.Max(kmsg.JoinGroup, Newest); v++ {
		group := t.Group()
		addr := t.loadedCoordinator(group)
		w := t.DialTo(addr)
		r := Ask[*kmsg.JoinGroupResponse](w, JoinRequest(group, "", longWait), v)
		t.WantCode(fmt.Sprintf("v%d, first step", v), r.ErrorCode, kerr.MemberIDRequired.Code)
		if r.MemberID == "" {
			t.Errorf("v%d, first step: no member id", v)
		}
		w.Close()
		start := time.Now()
		second := t.join(t.DialTo(addr), group, "", v)
		if second.ErrorCode != 0 || second.LeaderID != second.MemberID || len(second.Members) != 1 || second.Generation != 1 {
			t.Errorf("v%d, second client: code %d, member %s, leader %s, %d members, generation %d",
				v, second.ErrorCode, second.MemberID, second.LeaderID, len(second.Members), second.Generation)
		}
		// A broker that waits for the first client does so until its id expires, after longWait.
		if took := time.Since(start); took > stallMax {
			t.Errorf("v%d, second client joined after %s", v, took)
		}
	}
}

func joinAtOnce(_ context.Context, t *T) {
	offered, ok := t.offers(kmsg.JoinGroup)
	if !ok || offered.Min > 3 {
		t.Skipf("JoinGroup below 4 is not offered")
	}
	for v := offered.Min; v <= min(t.Max(kmsg.JoinGroup, Newest), 3); v++ {
		group := t.Group()
		r := Ask[*kmsg.JoinGroupResponse](t.DialTo(t.loadedCoordinator(group)), JoinRequest(group, "", 6*time.Second), v)
		if r.ErrorCode != 0 || r.MemberID == "" || r.LeaderID != r.MemberID || len(r.Members) != 1 {
			t.Errorf("v%d: code %d, member %q, leader %q, %d members", v, r.ErrorCode, r.MemberID, r.LeaderID, len(r.Members))
		}
	}
}

func halfJoins(_ context.Context, t *T) {
	group := t.Group()
	addr := t.loadedCoordinator(group)
	w := t.DialTo(addr)
	v := t.Max(kmsg.JoinGroup, Newest)
	ids := make(map[string]bool)
	for range 1000 {
		r := Ask[*kmsg.JoinGroupResponse](w, JoinRequest(group, "", 6*time.Second), v)
		t.WantCode("first step", r.ErrorCode, kerr.MemberIDRequired.Code)
		ids[r.MemberID] = true
	}
	if len(ids) != 1000 {
		t.Errorf("%d different ids in 1000 first steps", len(ids))
	}
	j := t.join(t.DialTo(addr), group, "", v)
	if j.ErrorCode != 0 || len(j.Members) != 1 {
		t.Errorf("a client that goes on: code %s, %d members", CodeName(j.ErrorCode), len(j.Members))
	}
}

func joinRefusals(_ context.Context, t *T) {
	group := t.Group()
	w := t.DialTo(t.loadedCoordinator(group))
	v := t.Max(kmsg.JoinGroup, Newest)
	t.WantCode("empty group id", t.join(w, "", "", v).ErrorCode, kerr.InvalidGroupID.Code)
	for _, session := range []time.Duration{time.Second, time.Hour} {
		r := t.joinWith(w, JoinRequest(group, "", session), v)
		t.WantCode("session timeout "+session.String(), r.ErrorCode, kerr.InvalidSessionTimeout.Code)
	}
	t.WantCode("an unknown member ID", t.join(w, group, "stranger", v).ErrorCode, kerr.UnknownMemberID.Code)
	t.Stable(w, group)
	odd := JoinRequest(group, "", 6*time.Second)
	odd.ProtocolType = "connect"
	t.WantCode("another protocol type", t.joinWith(t.DialTo(t.Coordinator(group)), odd, v).ErrorCode, kerr.InconsistentGroupProtocol.Code)
	odd = JoinRequest(group, "", 6*time.Second)
	odd.Protocols[0].Name = "unheard-of"
	t.WantCode("no protocol in common", t.joinWith(t.DialTo(t.Coordinator(group)), odd, v).ErrorCode, kerr.InconsistentGroupProtocol.Code)
}

func (t *T) Heartbeat(w *Wire, group, member string, generation int32) int16 {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = group, member, generation
	return Ask[*kmsg.HeartbeatResponse](w, req, t.Max(kmsg.Heartbeat, Newest)).ErrorCode
}

// heartbeatCodes checks the error codes of Heartbeat, including REBALANCE_IN_PROGRESS when another
// member joins. The joining member may wait longer than its session timeout.
func heartbeatCodes(_ context.Context, t *T) {
	group := t.Group()
	addr := t.loadedCoordinator(group)
	a := t.DialTo(addr)
	j := t.Stable(a, group)
	t.WantCode("stable", t.Heartbeat(a, group, j.MemberID, j.Generation), 0)
	t.WantCode("wrong generation", t.Heartbeat(a, group, j.MemberID, j.Generation+1), kerr.IllegalGeneration.Code)
	t.WantCode("unknown member", t.Heartbeat(a, group, "stranger", j.Generation), kerr.UnknownMemberID.Code)
	t.WantCode("unknown group", t.Heartbeat(a, t.Group(), "stranger", 1), kerr.UnknownMemberID.Code)
	for !t.slowRebalance() {
		t.Notef("repeated after a stall")
	}
}

// slowRebalance checks that two members survive a rebalance that outlasts their session timeouts:
// A because it sends heartbeats, and B because its JoinGroup is waiting. It returns false if a
// stall kept A from sending a heartbeat in time.
func (t *T) slowRebalance() (conclusive bool) {
	a, group, j, clock := t.stableShort()
	beat := func() int16 { return t.Heartbeat(a, group, j.MemberID, j.Generation) }
	b := t.DialTo(t.Coordinator(group))
	second := make(chan *kmsg.JoinGroupResponse, 1)
	go func() {
		defer close(second)
		defer func() { _ = recover() }() // Fatalf has already recorded the failure
		second <- t.joinShort(b, group)
	}()
	// A's heartbeats succeed until B's JoinGroup reaches the coordinator.
	told := int16(0)
	for told == 0 && t.Pause(50*time.Millisecond) {
		told = clock.send(beat)
	}
	end := time.Now().Add(shortSession + 2*time.Second)
	for told == kerr.RebalanceInProgress.Code && time.Now().Before(end) && t.Pause(500*time.Millisecond) {
		told = clock.send(beat)
	}
	var again *kmsg.JoinGroupResponse
	if told == kerr.RebalanceInProgress.Code {
		clock.send(func() int16 {
			again = t.join(a, group, j.MemberID, t.Max(kmsg.JoinGroup, Newest))
			return again.ErrorCode
		})
	}
	if clock.stalled {
		<-second
		return false
	}
	if again == nil {
		t.Fatalf("while B joins: returned %s, want %s", CodeName(told), CodeName(kerr.RebalanceInProgress.Code))
	}
	bj, ok := <-second
	if !ok {
		return true
	}
	if again.ErrorCode != 0 || bj.ErrorCode != 0 || again.Generation != bj.Generation || again.Generation <= j.Generation {
		t.Errorf("after the rebalance: codes %d and %d, generations %d and %d, before %d",
			again.ErrorCode, bj.ErrorCode, again.Generation, bj.Generation, j.Generation)
	}
	if n, m := len(again.Members), len(bj.Members); n+m != 2 {
		t.Errorf("only the leader should receive the two members, got %d and %d", n, m)
	}
	return true
}

// leaveBehindJoin closes a member as librdkafka does during a rebalance. Its LeaveGroup waits behind its JoinGroup,
// so the member is part of the next generation, and ends that generation before it has an assignment.
func leaveBehindJoin(_ context.Context, t *T) {
	group := t.Group()
	addr, v := t.loadedCoordinator(group), t.Max(kmsg.JoinGroup, Newest)
	if v < 4 {
		t.Skipf("a new member learns its id in advance only from JoinGroup v4")
	}
	a, b := t.DialTo(addr), t.DialTo(addr)
	first := t.Stable(a, group)
	id := Ask[*kmsg.JoinGroupResponse](b, longJoinRequest(group, ""), v).MemberID
	join, leave := longJoinRequest(group, id), &kmsg.LeaveGroupRequest{Group: group, MemberID: id}
	joining, leaving := b.Send(join, v), b.Send(leave, t.Max(kmsg.LeaveGroup, 2))
	t.Until("the rebalance begins", func() bool { return t.Heartbeat(a, group, first.MemberID, first.Generation) != 0 })
	second := t.join(a, group, first.MemberID, v)
	if len(second.Members) != 2 {
		t.Errorf("the next generation has %d members, want 2", len(second.Members))
	}
	t.WantCode("the closing member's join", Answer[*kmsg.JoinGroupResponse](b, join, joining).ErrorCode, 0)
	t.WantCode("its leave", Answer[*kmsg.LeaveGroupResponse](b, leave, leaving).ErrorCode, 0)
	t.WantCode("the other member's sync", t.sync(a, group, second).ErrorCode, kerr.RebalanceInProgress.Code)
}

func commitGeneration(_ context.Context, t *T) {
	tp := t.Topic(1)
	group := t.Group()
	w := t.DialTo(t.loadedCoordinator(group))
	j := t.Stable(w, group)
	v := t.Max(kmsg.OffsetCommit, 9)
	mine := Commit{Offset: 5, Member: j.MemberID, Generation: j.Generation}
	t.WantCode("the current generation", w.Commit(group, tp, v, mine), 0)
	old := mine
	old.Generation, old.Offset = j.Generation-1, 9
	t.WantCode("the generation before", w.Commit(group, tp, v, old), kerr.IllegalGeneration.Code)
	stranger := mine
	stranger.Member, stranger.Offset = "stranger", 9
	t.WantCode("an unknown member", w.Commit(group, tp, v, stranger), kerr.UnknownMemberID.Code)
	t.WantCode("a non-member of a non-empty group", w.Commit(group, tp, v, Commit{Offset: 9}), kerr.UnknownMemberID.Code)
	if got := w.committed(group, tp, t.Max(kmsg.OffsetFetch, Newest)); got.offset != 5 {
		t.Errorf("committed %d, want 5", got.offset)
	}
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = group, j.MemberID
	m := kmsg.NewLeaveGroupRequestMember()
	m.MemberID = j.MemberID
	req.Members = append(req.Members, m)
	r := Ask[*kmsg.LeaveGroupResponse](w, req, t.Max(kmsg.LeaveGroup, Newest))
	t.WantCode("leave", r.ErrorCode, 0)
	t.WantCode("a heartbeat after leaving", t.Heartbeat(w, group, j.MemberID, j.Generation), kerr.UnknownMemberID.Code)
	t.WantCode("a non-member of the now empty group", w.Commit(group, tp, v, Commit{Offset: 7}), 0)
}

// resumes checks that a new member starts at the offsets that the previous member committed.
func resumes(ctx context.Context, t *T) {
	tp := t.Topic(2)
	group := t.Group()
	producer := t.Client(kgo.DefaultProduceTopic(tp.Name))
	next := 0
	produce := func(n int) {
		var rs []*kgo.Record
		for range n {
			rs = append(rs, &kgo.Record{Value: fmt.Append(nil, next)})
			next++
		}
		t.Must(producer.ProduceSync(ctx, rs...).FirstErr(), "produce")
	}
	seen := make(map[string]int)
	for range 3 {
		produce(100)
		cl := t.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(tp.Name),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
		for _, rs := range t.collect(ctx, cl, 100) {
			for _, r := range rs {
				seen[string(r.Value)]++
			}
		}
		t.Must(cl.CommitUncommittedOffsets(ctx), "commit")
		cl.Close() // leaves the group
	}
	if len(seen) != next {
		t.Errorf("%d of %d records were seen", len(seen), next)
	}
	for v, n := range seen {
		if n != 1 {
			t.Errorf("record %s was seen %d times", v, n)
		}
	}
}

// member is a franz-go consumer that tracks its assigned partitions and the values it received.
type member struct {
	cl    *kgo.Client
	mu    sync.Mutex
	owned map[int32]bool
	seen  map[string]int
}

func (t *T) member(ctx context.Context, group, topic string, opts ...kgo.Opt) *member {
	m := &member{owned: make(map[int32]bool), seen: make(map[string]int)}
	lost := func(_ context.Context, _ *kgo.Client, ps map[string][]int32) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, p := range ps[topic] {
			delete(m.owned, p)
		}
	}
	m.cl = t.Client(append([]kgo.Opt{
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(200 * time.Millisecond),
		kgo.AutoCommitInterval(200 * time.Millisecond),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, ps map[string][]int32) {
			m.mu.Lock()
			defer m.mu.Unlock()
			for _, p := range ps[topic] {
				m.owned[p] = true
			}
		}),
		kgo.OnPartitionsRevoked(lost), kgo.OnPartitionsLost(lost),
	}, opts...)...)
	go func() {
		for {
			fs := m.cl.PollFetches(ctx)
			if fs.IsClientClosed() || ctx.Err() != nil {
				return
			}
			m.mu.Lock()
			fs.EachRecord(func(r *kgo.Record) { m.seen[string(r.Value)]++ })
			m.mu.Unlock()
		}
	}()
	return m
}

func (m *member) owns() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.owned)
}

func (m *member) saw(values map[string]bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for v := range m.seen {
		values[v] = true
	}
}

// Until polls until holds returns true, and fails the case if it times out.
func (t *T) Until(what string, holds func() bool) {
	for !holds() {
		if !t.Pause(50 * time.Millisecond) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func twoMembers(ctx context.Context, t *T) {
	for _, balancer := range []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()} {
		t.split(ctx, balancer)
	}
}

// split checks that two members share four partitions, and that one gets all four when the other
// leaves.
func (t *T) split(ctx context.Context, balancer kgo.GroupBalancer, opts ...kgo.Opt) {
	const parts, n = 4, 400
	name := balancer.ProtocolName()
	opts = append(opts, kgo.Balancers(balancer))
	tp := t.Topic(parts)
	group := t.Group()
	producer := t.Client(kgo.DefaultProduceTopic(tp.Name), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produced := 0
	produce := func() {
		for range n {
			r := &kgo.Record{Partition: int32(produced % parts), Value: fmt.Append(nil, produced)}
			producer.Produce(ctx, r, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Errorf("produce: %v", err)
				}
			})
			produced++
		}
		t.Must(producer.Flush(ctx), "flush")
	}
	produce()
	a := t.member(ctx, group, tp.Name, opts...)
	t.Until(name+": the first member has all", func() bool { return a.owns() == parts })
	b := t.member(ctx, group, tp.Name, opts...)
	t.Until(name+": each has two", func() bool { return a.owns() == parts/2 && b.owns() == parts/2 })
	produce()
	all := func() bool {
		values := make(map[string]bool)
		a.saw(values)
		b.saw(values)
		return len(values) == produced
	}
	t.Until(name+": both together saw every record", all)
	a.cl.Close()
	t.Until(name+": the one left has all", func() bool { return b.owns() == parts })
	produce()
	t.Until(name+": it sees every record", all)
}

// silentMember checks that a member that stops sending heartbeats is evicted after its session
// timeout, and that the rebalance completes without it.
func silentMember(ctx context.Context, t *T) {
	tp := t.Topic(2)
	w, group, j, clock := t.stableShort()
	addr := t.Coordinator(group)
	m := t.DialTo(addr)
	again := t.join(m, group, "", t.Max(kmsg.JoinGroup, Newest)) // blocks until the eviction
	took := time.Since(clock.renewed)
	if again.ErrorCode != 0 || len(again.Members) != 1 || again.LeaderID != again.MemberID {
		t.Errorf("after %s: code %s, %d members, leader %s of %s",
			took, CodeName(again.ErrorCode), len(again.Members), again.LeaderID, again.MemberID)
	}
	// Without session expiry, the rebalance timeout would evict the member after longSession.
	if took < shortSession-time.Second || took > longSession/2 {
		t.Errorf("evicted after %s, but the session timeout is %s", took, shortSession)
	}
	t.WantCode("the evicted member's heartbeat", t.Heartbeat(w, group, j.MemberID, j.Generation), kerr.UnknownMemberID.Code)
	old := Commit{Offset: 3, Member: j.MemberID, Generation: j.Generation}
	t.WantCode("its commit", t.DialTo(addr).Commit(group, tp, t.Max(kmsg.OffsetCommit, 9), old),
		kerr.UnknownMemberID.Code, kerr.IllegalGeneration.Code)
	if strings.TrimSpace(again.MemberID) == "" {
		t.Errorf("no member id")
	}
	_ = ctx
}

// knownAfterLast checks that a group without committed offsets still exists, in state Empty, after
// its last member leaves. Admin clients describe and delete groups at that point.
func knownAfterLast(_ context.Context, t *T) {
	group := t.name("compat-group")
	w := t.DialTo(t.loadedCoordinator(group))
	describe := kmsg.NewPtrDescribeGroupsRequest()
	describe.Groups = []string{group}
	drop := kmsg.NewPtrDeleteGroupsRequest()
	drop.Groups = []string{group}
	v := t.Max(kmsg.DescribeGroups, Newest)

	join := Ask[*kmsg.JoinGroupResponse](w, JoinRequest(group, "", 30*time.Second), 2)
	t.WantCode("join", join.ErrorCode, 0)
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group, leave.MemberID = group, join.MemberID
	t.WantCode("leave", Ask[*kmsg.LeaveGroupResponse](w, leave, 1).ErrorCode, 0)

	g := Ask[*kmsg.DescribeGroupsResponse](w, describe, v).Groups[0]
	if g.ErrorCode != 0 || g.State != "Empty" || g.ProtocolType != "consumer" || len(g.Members) > 0 {
		t.Errorf("described as %+v", g)
	}
	found := false
	for _, l := range Ask[*kmsg.ListGroupsResponse](w, kmsg.NewPtrListGroupsRequest(), t.Max(kmsg.ListGroups, Newest)).Groups {
		found = found || l.Group == group && l.GroupState == "Empty" && l.ProtocolType == "consumer"
	}
	if !found {
		t.Errorf("not listed as empty")
	}
	t.WantCode("delete", Ask[*kmsg.DeleteGroupsResponse](w, drop, t.Max(kmsg.DeleteGroups, Newest)).Groups[0].ErrorCode, 0)
	t.WantCode("delete again", Ask[*kmsg.DeleteGroupsResponse](w, drop, t.Max(kmsg.DeleteGroups, Newest)).Groups[0].ErrorCode, kerr.GroupIDNotFound.Code)
}
