package groupmigration

import (
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
)

const (
	sessionTimeout   = 45 * time.Second
	rebalanceTimeout = 60 * time.Second
)

var (
	topicID        = uuid.UUID{1}
	classicLimits  = classicgroup.Limits{MembersMax: 100, PendingMax: 100, BytesMax: 1 << 20, NewMemberTimeout: time.Hour}
	consumerLimits = consumergroup.Limits{MembersMax: 100, BytesMax: 1 << 20, RegexesMax: 1, SessionTimeout: sessionTimeout}
)

// imageOf returns an image with the one topic "t".
func imageOf(partitions int32) *consumergroup.TopicImage {
	return consumergroup.NewTopicImage(map[string]consumergroup.Topic{"t": {ID: topicID, Partitions: partitions}})
}

// simulation is one group, converted as the coordinator does it, and its clients.
type simulation struct {
	logf, fatalf func(format string, args ...any)

	now      time.Time
	image    *consumergroup.TopicImage
	classic  *classicgroup.Group // exactly one of classic and consumer is set
	consumer *consumergroup.Group
	clients  []*client
	serial   int // numbers tickets and member ids
	waiting  map[classicgroup.Ticket]*client
}

func newSimulation(logf, fatalf func(string, ...any)) *simulation {
	return &simulation{
		logf: logf, fatalf: fatalf, now: time.Unix(1_000_000, 0), image: imageOf(4),
		classic: classicgroup.New(classicLimits), waiting: map[classicgroup.Ticket]*client{},
	}
}

// client is a consumer. It keeps consuming a revoked partition until its next request.
type client struct {
	name, instance string
	kind           string // "eager", "cooperative" or "consumer"

	id       string
	epoch    int32
	next     string  // the next or the waiting request of a classic client
	waits    bool    // for a response
	owns     []int32 // being consumed
	assigned []int32
	plan     map[string][]byte // the assignments that it sends as the leader
}

func (s *simulation) start(name, kind, instance string) *client {
	c := &client{name: name, kind: kind, instance: instance, next: "join"}
	s.clients = append(s.clients, c)
	return c
}

// crash stops a client without telling the group.
func (s *simulation) crash(c *client) {
	s.clients = slices.DeleteFunc(s.clients, func(other *client) bool { return other == c })
}

// stop closes a client. A classic static member does not leave.
func (s *simulation) stop(c *client) {
	s.crash(c)
	switch {
	case s.consumer != nil && c.kind == "consumer" && c.instance != "":
		s.consumer.Leave(s.now, c.id, c.instance, consumergroup.EpochStaticLeave)
	case c.instance != "":
	case s.consumer != nil:
		s.consumer.Evict(s.now, c.id, "")
	default:
		_, responses := s.classic.Leave(s.now, []classicgroup.MemberRef{{MemberID: c.id}})
		s.deliver(responses...)
	}
	s.changed()
}

func (s *simulation) wait(d time.Duration) {
	s.now = s.now.Add(d)
	if s.consumer != nil {
		s.consumer.Tick(s.now)
	} else {
		s.deliver(s.classic.Tick(s.now)...)
	}
	s.changed()
}

// changed runs after every event. It also checks that no partition has two owners.
func (s *simulation) changed() {
	if s.consumer != nil {
		if len(s.waiting) > 0 {
			s.fatalf("%d requests still wait in the converted classic group", len(s.waiting))
		}
		if g := Downgrade(s.now, s.consumer, classicLimits); g != nil {
			s.classic, s.consumer = g, nil
			s.logf("downgraded\n")
		}
	}
	owners := map[int32]string{}
	for _, c := range s.clients {
		if !s.isMember(c) { // a real client notices by its own timeouts
			c.owns, c.assigned = nil, nil
		}
		for _, p := range c.owns {
			if other, taken := owners[p]; taken {
				s.fatalf("%s and %s both consume partition %d", other, c.name, p)
			}
			owners[p] = c.name
		}
	}
}

func (s *simulation) isMember(c *client) bool {
	if s.consumer != nil {
		return slices.ContainsFunc(s.consumer.Members(), func(m *consumergroup.Member) bool { return m.ID == c.id })
	}
	return slices.ContainsFunc(s.classic.Members(), func(m *classicgroup.Member) bool { return m.ID == c.id })
}

// step lets a client send its next request.
func (s *simulation) step(c *client) {
	s.serial++
	switch {
	case c.waits:
	case c.kind == "consumer":
		s.consumerHeartbeat(c)
	case c.next == "heartbeat":
		s.receive(c, classicgroup.Response{Code: s.classicHeartbeat(c)})
	default:
		t := classicgroup.Ticket(s.serial)
		s.waiting[t], c.waits = c, true
		if c.next == "join" {
			s.join(c, t)
		} else {
			s.sync(c, t)
		}
		if c.waits {
			s.logf("%s %s: waits\n", c.name, c.next)
		}
	}
	s.changed()
}

func (s *simulation) commit(c *client) int16 {
	if s.consumer != nil {
		return s.consumer.ValidateCommit(c.id, c.epoch, 8, nil)
	}
	return s.classic.ValidateCommit(s.now, c.id, c.instance, c.epoch)
}

func (s *simulation) classicHeartbeat(c *client) int16 {
	if s.consumer != nil {
		return s.consumer.ClassicHeartbeat(s.now, c.id, c.instance, c.epoch)
	}
	return s.classic.Heartbeat(s.now, c.id, c.instance, c.epoch)
}

func joinRequest(owned ...int32) classicgroup.JoinRequest {
	metadata := kmsg.ConsumerMemberMetadata{
		Version: 3, Topics: []string{"t"}, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: owned}},
	}
	return classicgroup.JoinRequest{
		NewMemberID: "new", ProtocolType: "consumer", Protocols: []classicgroup.Protocol{{Name: "p", Metadata: metadata.AppendTo(nil)}},
		SessionTimeout: sessionTimeout, RebalanceTimeout: rebalanceTimeout,
	}
}

func (s *simulation) join(c *client, t classicgroup.Ticket) {
	if c.kind == "eager" {
		c.assigned = nil
	}
	c.owns = c.assigned
	r := joinRequest(c.owns...)
	r.MemberID, r.NewMemberID, r.InstanceID, r.RequireKnownID = c.id, fmt.Sprint(c.name, "-", s.serial), c.instance, true
	if s.consumer != nil && s.consumer.Len() == 0 {
		s.classic, s.consumer = classicgroup.New(classicLimits), nil
	}
	if s.consumer == nil {
		s.deliver(s.classic.Join(s.now, t, r)...)
		return
	}
	a := Join(s.now, s.consumer, r, s.image)
	a.Ticket = t
	s.deliver(a)
}

func (s *simulation) sync(c *client, t classicgroup.Ticket) {
	r := classicgroup.SyncRequest{MemberID: c.id, InstanceID: c.instance, Generation: c.epoch, Protocol: new("p"), Assignments: c.plan}
	if s.consumer == nil {
		s.deliver(s.classic.Sync(s.now, t, r)...)
		return
	}
	a := Sync(s.now, s.consumer, r)
	a.Ticket = t
	s.deliver(a)
}

func (s *simulation) deliver(responses ...classicgroup.Response) {
	for _, a := range responses {
		c := s.waiting[a.Ticket]
		if c == nil {
			s.fatalf("ticket %d got a second response", a.Ticket)
			return
		}
		delete(s.waiting, a.Ticket)
		c.waits = false
		s.receive(c, a)
	}
}

// receive makes a classic client react to a response.
func (s *simulation) receive(c *client, a classicgroup.Response) {
	request, outcome := c.next, codeName(a.Code)
	switch {
	case a.Code == errcode.MemberIDRequired:
		c.id = a.MemberID
	case a.Code == errcode.RebalanceInProgress:
		c.next = "join"
	case a.Code != errcode.None:
		if len(c.owns) > 0 && slices.Contains(s.clients, c) {
			s.fatalf("%s lost %v to %s, although it was a member", c.name, c.owns, outcome)
		}
		c.id, c.next = "", "join"
	case request == "join":
		c.id, c.epoch, c.next, c.plan = a.MemberID, a.Generation, "sync", s.assign(a.Members)
		outcome = fmt.Sprintf("generation %d, leader %t", a.Generation, a.Leader == a.MemberID)
	case request == "sync":
		assigned, err := decodeAssignment(a.Assignment, s.image)
		if err != nil {
			s.fatalf("%s: %v", c.name, err)
		}
		c.take(assigned)
		c.next, outcome = "heartbeat", fmt.Sprint(c.assigned)
		if len(c.owns) > len(c.assigned) {
			c.next = "join"
		}
	}
	s.logf("%s %s: %s\n", c.name, request, outcome)
}

func (c *client) take(assigned consumergroup.PartitionSet) {
	c.assigned = consumergroup.Numbers(assigned)
	c.owns = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.owns, c.assigned))))
}

// assign is a leader's round-robin assignor. It withholds a partition that another member
// reports as owned (KIP-429).
func (s *simulation) assign(members []*classicgroup.Member) map[string][]byte {
	owners, plan := map[int32]string{}, map[string][]byte{}
	for _, m := range members {
		subscribed, _ := decodeSubscription(m.Metadata("p"), s.image)
		for _, p := range subscribed.owned {
			owners[p.Number] = m.ID
		}
	}
	for i, m := range members {
		var numbers []int32
		for p := int32(i); p < s.image.ByName["t"].Partitions; p += int32(len(members)) {
			if owners[p] == "" || owners[p] == m.ID {
				numbers = append(numbers, p)
			}
		}
		plan[m.ID] = EncodeAssignment(partitionSet(numbers), s.image)
	}
	return plan
}

func partitionSet(numbers []int32) (s consumergroup.PartitionSet) {
	for _, n := range numbers {
		s = append(s, consumergroup.TopicPartition{Topic: topicID, Number: n})
	}
	return s
}

func heartbeatRequest(id string) *consumergroup.HeartbeatRequest {
	return &consumergroup.HeartbeatRequest{MemberID: id, RebalanceTimeout: rebalanceTimeout, TopicNames: []string{"t"}, HasOwned: true}
}

func (s *simulation) consumerHeartbeat(c *client) {
	c.id, c.owns = c.name, c.assigned
	r := heartbeatRequest(c.id)
	r.InstanceID, r.Epoch, r.Owned = c.instance, c.epoch, partitionSet(c.owns)
	if s.consumer == nil && s.classic.Len() == 0 {
		s.consumer, s.classic = consumergroup.New(consumerLimits), nil
	}
	var a consumergroup.Response
	var waiting []classicgroup.Response
	if s.consumer != nil {
		a = s.consumer.Heartbeat(s.now, r, s.image)
	} else {
		s.consumer, a, waiting = Upgrade(s.now, s.classic, consumerLimits, r, s.image)
		if s.consumer != nil {
			s.classic = nil
			s.logf("upgraded\n")
		}
	}
	c.epoch = a.Epoch
	c.take(a.Assignment)
	s.logf("%s heartbeat: %s, epoch %d, %v\n", c.name, codeName(a.Code), a.Epoch, c.assigned)
	s.deliver(waiting...)
}

func codeName(code int16) string {
	if code == errcode.None {
		return "ok"
	}
	return kerr.TypedErrorForCode(code).Message
}
