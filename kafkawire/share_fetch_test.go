package kafkawire

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/frame"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// shareSite is a secured server on the real engine. Each case has a topic and a group of one name.
type shareSite struct {
	*securedServer
	engine *soleOwner
	name   string
	topic  [16]byte
	admin  *client
}

func TestShareGroupsOnPostgreSQL(t *testing.T) {
	t.Parallel()
	realm := newRealm(t)
	engine := openSoleOwner(t, queen.Config{DB: realm.db, AnswerBytesMax: 1 << 20})
	for _, c := range []struct {
		name string
		run  func(*shareSite)
	}{
		{"sessions", (*shareSite).sessionsReleaseTheirOwnLocks},
		{"crash", (*shareSite).locksSurviveTheBroker},
		{"unsent", (*shareSite).unwrittenResponseDoesNotCount},
		{"configs", (*shareSite).groupConfigsSetTimeouts},
		{"memory", (*shareSite).responsesReturnTheirMemory},
		{"names", (*shareSite).storedGroupWinsARaceForItsName},
		{"access", (*shareSite).permissionsAndQuotasApply},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &shareSite{engine: engine, name: c.name}
			s.serve(t, realm)
			create := &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{newTopic(c.name, 1, 1, "retention.ms", "-1")}}
			s.topic = ask[*kmsg.CreateTopicsResponse](s.admin, create).Topics[0].TopicID
			s.admin.shareHeartbeat(shareJoin(c.name, "m", c.name), errcode.None)
			c.run(s)
		})
	}
}

func (s *shareSite) serve(t testing.TB, r *realm) {
	s.securedServer = &securedServer{realm: r, testServer: open(t, func(c *Config) { c.Engine, c.Access, c.ShareSessionsMax = s.engine, r.Service, 2 })}
	s.saslAddr, s.admin = s.listen(Listener{Name: "SASL", SASL: true}), s.dial()
}

func (s *shareSite) write(batches, size int) {
	for range batches {
		req := produceRequest(9, -1, s.name, batch(nil, record{value: strings.Repeat("x", size)}))
		req.TimeoutMillis = 60_000
		s.admin.want("Produce", produced(ask[*kmsg.ProduceResponse](s.admin, req)).ErrorCode, errcode.None)
	}
}

func (s *shareSite) request(epoch int32, accept ...int64) *kmsg.ShareFetchRequest {
	req := shareFetchRequest(s.name, s.topic, epoch, accept...)
	req.MaxWaitMillis = 60_000
	return req
}

// acquires checks that the acknowledgements of req succeed, and which record it gets.
func (s *shareSite) acquires(c *client, req *kmsg.ShareFetchRequest, offset int64, delivery int16) *kmsg.ShareFetchResponse {
	s.t.Helper()
	resp := ask[*kmsg.ShareFetchResponse](c, req)
	if len(resp.Topics) != 1 {
		s.t.Fatalf("got %+v, want offset %d", resp, offset)
	}
	p := resp.Topics[0].Partitions[0]
	if a := p.AcquiredRecords; p.AcknowledgeErrorCode != errcode.None || len(a) != 1 || a[0].FirstOffset != offset || a[0].DeliveryCount != delivery {
		s.t.Fatalf("got %+v and codes %d, %d; want delivery %d of offset %d", a, p.ErrorCode, p.AcknowledgeErrorCode, delivery, offset)
	}
	return resp
}

// Behind a shared address, one member has several sessions on a broker.
func (s *shareSite) sessionsReleaseTheirOwnLocks() {
	s.write(4, 1)
	a, b := s.dial(), s.dial()
	s.acquires(a, s.request(0), 0, 1)
	s.acquires(b, s.request(0), 1, 1)
	s.admin.want("third session", ask[*kmsg.ShareFetchResponse](s.admin, s.request(0)).ErrorCode, errcode.ShareSessionLimitReached)
	forget := s.request(1)
	forget.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: s.topic, Partitions: []int32{0}}}
	ask[kmsg.Response](a, forget)
	_ = a.conn.Close()
	poll.Until(s.t, "the connection has ended", func() bool { return conns(s.testServer) == 2 })
	s.acquires(b, s.request(1, 1), 0, 2)
	s.acquires(s.admin, s.request(0), 2, 1)
	ask[kmsg.Response](b, s.request(-1))
	s.acquires(s.admin, s.request(1), 0, 3)
}

func (s *shareSite) locksSurviveTheBroker() {
	s.write(3, 1)
	s.acquires(s.admin, s.request(0), 0, 1)
	s.kill()
	s.wholeLog()
	s.serve(s.t, s.realm)
	s.admin.want("ConsumerGroupHeartbeat", s.admin.heartbeat(consumerJoin(s.name, "c", s.name)).ErrorCode, errcode.GroupIDNotFound)
	s.admin.shareHeartbeat(shareJoin(s.name, "m", s.name), errcode.None)
	s.acquires(s.admin, s.request(0), 1, 1)
	s.acquires(s.admin, s.request(1, 0), 2, 1)
}

func (s *shareSite) groupConfigsSetTimeouts() {
	set := map[string]string{"share.heartbeat.interval.ms": "9000", "share.session.timeout.ms": "60000"}
	s.realm.must(s.engine.AlterGroupConfigs(s.t.Context(), s.name, queentype.GroupConfigChange{Set: set}))
	start := time.Now()
	interval := s.admin.shareHeartbeat(shareJoin(s.name, "m", s.name), errcode.None).HeartbeatIntervalMillis
	var session time.Duration
	s.groups.ViewShare(s.name, s.engine.Coordinator(s.name).Fence, func(g *sharegroup.Group) { session = g.NextDeadline().Sub(start) })
	if interval != 9000 || session < time.Minute {
		s.t.Errorf("heartbeat interval %d ms, session timeout %v", interval, session)
	}
}

// A consumer can join between a share member's check of the name and the creation of its group.
func (s *shareSite) storedGroupWinsARaceForItsName() {
	for name, join := range map[string]func(string){
		"classic": func(name string) { s.admin.joinAsLeader(name) },
		"consumer": func(name string) {
			s.admin.want("first join", s.admin.heartbeat(consumerJoin(name, "c", s.name)).ErrorCode, errcode.None)
		},
	} {
		join(name)
		s.admin.shareHeartbeat(shareJoin(name, "m", s.name), errcode.GroupIDNotFound)
		s.realm.must(s.realm.db.InitShareGroup(s.t.Context(), name, 0, nil, nil))
		s.admin.shareHeartbeat(shareJoin(name, "m", s.name), errcode.None)
		s.admin.want("second join", s.admin.heartbeat(consumerJoin(name, "c", s.name)).ErrorCode, errcode.GroupIDNotFound)
		poll.Until(s.t, "the consumer's records are deleted", func() bool {
			slots, err := s.engine.ReadGroupRecords(s.t.Context(), []store.Fence{s.engine.Coordinator(name).Fence})
			return err == nil && len(slots) == 1 && len(slots[0].Records) == 0
		})
	}
}

// Together, the responses exceed the engine's budget.
func (s *shareSite) responsesReturnTheirMemory() {
	s.write(3, 600<<10)
	for i := range 3 {
		s.acquires(s.admin, s.request(int32(i)), int64(i), 1)
	}
}

func (s *shareSite) permissionsAndQuotasApply() {
	s.write(1, 1100)
	s.realm.grant("u", access.Read, access.Group(s.name))
	c := s.as("u")
	described := ask[*kmsg.ShareGroupDescribeResponse](c, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{s.name}}).Groups[0]
	offsets := ask[*kmsg.DescribeShareGroupOffsetsResponse](c, &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.name}},
	}).Groups[0]
	if described.ErrorCode != errcode.TopicAuth || len(described.Members) > 0 || len(offsets.Topics) > 0 {
		s.t.Errorf("a hidden topic is shown: %+v, %+v", described, offsets)
	}

	s.realm.grant("u", access.Read, access.Topic(s.name))
	if got, err := s.GroupMembership(s.t.Context(), s.anyIdentity(), s.name); err != nil || got.Protocol != "share" || len(got.Members) != 1 {
		s.t.Errorf("membership %+v, %v", got, err)
	}
	ask[kmsg.Response](s.admin, &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: entityUser, Name: new("u")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: access.ConsumerByteRate, Value: 1000}},
	}}})
	if s.acquires(c, s.request(0), 0, 1).ThrottleMillis == 0 {
		s.t.Error("a fetch above the quota was not throttled")
	}

	waiting := s.request(1, 0)
	corr := c.send(waiting)
	poll.Until(s.t, "the waiting fetch has committed its acknowledgement", func() bool {
		got, err := s.engine.ShareOffsets(s.t.Context(), s.name, nil)
		return err == nil && got[0].Start == 1
	})
	s.realm.revokeAll()
	c.receive(waiting, corr) // the connection's deadline is shorter than the wait
	c.want("ShareFetch", ask[*kmsg.ShareFetchResponse](c, s.request(2)).ErrorCode, errcode.GroupAuth)
}

// anyIdentity returns the identity of a connected client.
func (s *shareSite) anyIdentity() *access.Identity {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		return c.identity.Load()
	}
	return nil
}

func TestShareFetchReportsOutagesAsStorageErrors(t *testing.T) {
	t.Parallel()
	d := open(t, new(fakeTxns).install)
	c, topic := d.dial(), d.fake.topic("t", 1).TopicID
	ask[kmsg.Response](c, shareFetchRequest("g", topic, 0))
	for i, err := range []error{queentype.ErrUnavailable, queentype.ErrOutcomeUnknown, queentype.ErrTimedOut, queentype.ErrClosing, errors.New("unmapped")} {
		d.fake.setFail(err)
		p := ask[*kmsg.ShareFetchResponse](c, shareFetchRequest("g", topic, int32(i+1), 0)).Topics[0].Partitions[0]
		c.want(err.Error(), p.ErrorCode, errcode.KafkaStorage)
		c.want(err.Error(), p.AcknowledgeErrorCode, errcode.KafkaStorage)
	}
}

func TestShareFetchResponseMatchesKmsg(t *testing.T) {
	t.Parallel()
	results := shareResults{lockMillis: 30_000, partitions: map[queentype.PartitionRef]*shareResult{}}
	results.of(partitionRef("", [16]byte{1}, 0)).ShareFetched = queentype.ShareFetched{
		Batches:  [][]byte{{1, 2}, make([]byte, frame.CopyThreshold)},
		Acquired: []queentype.ShareAcquired{{First: 1, Last: 2, DeliveryCount: 3}, {First: 4, Last: 5, DeliveryCount: 1}},
	}
	results.of(partitionRef("", [16]byte{1}, 7)).ackErr = queentype.ErrRecordState
	results.of(partitionRef("", [16]byte{2}, 0)).Err = queentype.ErrUnknownQueueID
	for version := int16(1); version <= 2; version++ {
		resp := &shareFetchResponse{ShareFetchResponse: &kmsg.ShareFetchResponse{Version: version, ThrottleMillis: 9}}
		resp.fill(results, codeOf)
		for _, rt := range resp.Topics {
			for i, rp := range rt.Partitions {
				rt.Partitions[i].Records = bytes.Join(results.of(partitionRef("", rt.TopicID, rp.Partition)).Batches, nil)
			}
		}
		var got, want frame.Writer
		if err := errors.Join(got.EncodeResponse(1, resp), want.EncodeResponse(1, resp.ShareFetchResponse)); err != nil {
			t.Fatal(err)
		}
		if len(resp.Topics) != 2 || !bytes.Equal(bytes.Join(got.Chunks, nil), bytes.Join(want.Chunks, nil)) {
			t.Errorf("v%d: %d topics, or the bytes differ", version, len(resp.Topics))
		}
	}
}

// observedShares reports the end of its only fetch.
type observedShares struct {
	Engine
	acquired chan struct{}
}

func (e observedShares) ShareFetch(ctx context.Context, r queentype.ShareFetchRequest) (queentype.ShareFetchResult, error) {
	defer close(e.acquired)
	return e.Engine.ShareFetch(ctx, r)
}

func (s *shareSite) unwrittenResponseDoesNotCount() {
	s.write(1, 1)
	engine := observedShares{s.engine.Engine, make(chan struct{})}
	c := open(s.t, func(c *Config) { c.Engine = engine }).dial()
	c.send(s.request(0))
	<-engine.acquired
	_ = c.conn.Close()
	s.acquires(s.dial(), s.request(0), 0, 1)
}

// lateShares returns a record after its request has ended, as the engine does with a last attempt.
type lateShares struct {
	*fakeTxns
	fetching func()
	undone   chan struct{}
}

func (e *lateShares) ShareFetch(ctx context.Context, _ queentype.ShareFetchRequest) (queentype.ShareFetchResult, error) {
	e.fetching()
	<-ctx.Done()
	return queentype.ShareFetchResult{
		Partitions: []queentype.ShareFetched{{Acquired: []queentype.ShareAcquired{{DeliveryCount: 5}}}},
		Unsent:     func() { close(e.undone) },
	}, nil
}

func TestLateShareRecordsAreUndoneWithoutAConsumer(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"revocation", "disconnect"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			realm := newRealm(t)
			engine := &lateShares{fakeTxns: new(fakeTxns), undone: make(chan struct{})}
			d := &securedServer{realm: realm, testServer: open(t, engine.install, func(c *Config) { c.Engine, c.Access = engine, realm.Service })}
			d.fake.topic("t", 1)
			d.saslAddr = d.listen(Listener{Name: "SASL", SASL: true})
			realm.grant("u", access.Read, access.Group("g"), access.Topic("t"))
			fetching := make(chan struct{})
			engine.fetching = func() { close(fetching) }
			c := d.as("u")
			topic := ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 12}).Topics[0].TopicID
			req := shareFetchRequest("g", topic, 0)
			req.MaxWaitMillis = 60_000
			corr := c.send(req)
			<-fetching
			if event == "disconnect" {
				_ = c.conn.Close()
			} else {
				realm.revokeAll()
				if got := c.receive(req, corr).(*kmsg.ShareFetchResponse).Topics[0].Partitions[0].AcquiredRecords; len(got) > 0 {
					t.Fatalf("sent %+v", got)
				}
			}
			select {
			case <-engine.undone:
			case <-time.After(time.Minute):
				t.Error("the attempt was not undone")
			}
		})
	}
}
