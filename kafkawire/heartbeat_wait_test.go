package kafkawire

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

func TestAnOffsetCommitWaitsForAStallButNotInFrontOfAHeartbeat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.Engine = outageEngine{c.Engine.(*fake)} })
		d.fake.topic("t", 1)
		c, commit := d.dial(), offsetCommit(9, "g", "t", 0, 1)
		want := func(correlation int32, code int16, after time.Duration) {
			began := time.Now()
			c.want("OffsetCommit", committed(c.receive(commit, correlation).(*kmsg.OffsetCommitResponse)).ErrorCode, code)
			if waited := time.Since(began); waited < after || waited > after+outagePollInterval {
				t.Errorf("code %d came after %v", code, waited)
			}
		}
		d.fake.setInDoubt(true)
		want(c.send(commit), errcode.CoordinatorLoading, outageWaitMax)
		first, beat := c.send(commit), heartbeatRequest("g", "m", 1)
		second := c.send(beat)
		want(first, errcode.CoordinatorLoading, 0)
		c.receive(beat, second)
		m, began := &testMember{c, commit, beat}, time.Now()
		m.pipeline(slices.Repeat([]kmsg.Request{commit}, 2*pipelineShare)...)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("a backlog held up a heartbeat for %v", waited)
		}
		time.AfterFunc(time.Second, func() { d.fake.setInDoubt(false) })
		want(c.send(commit), errcode.None, time.Second)
	})
}

// slowOffsets delays each commit and fetch of offsets.
type slowOffsets struct {
	fakeTxns
	delay time.Duration
}

func slowBy(d time.Duration) func(*Config) {
	return func(c *Config) {
		c.Engine = &slowOffsets{fakeTxns{fake: c.Engine.(*fake)}, d}
		c.Groups.ConsumerSession, c.Groups.ConsumerHeartbeat = shortSession, shortSession/2
	}
}

func (e *slowOffsets) CommitOffsets(ctx context.Context, group string, fence store.Fence, cs []queentype.Cursor) ([]queentype.Cursor, error) {
	if ctx.Err() != nil || delay.Sleep(ctx, e.delay) != nil {
		return nil, queentype.ErrOutcomeUnknown
	}
	return e.fake.CommitOffsets(ctx, group, fence, cs)
}

func (e *slowOffsets) CommitTxnOffsets(ctx context.Context, _ queentype.TxnProducer, group string, fence store.Fence, cs []queentype.Cursor, _ bool) ([]queentype.Cursor, error) {
	return e.CommitOffsets(ctx, group, fence, cs)
}

func (e *slowOffsets) FetchOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.Cursor, error) {
	if ctx.Err() != nil || delay.Sleep(ctx, e.delay) != nil {
		return nil, queentype.ErrUnavailable
	}
	return e.fake.FetchOffsets(ctx, group, refs)
}

// shortSession is the lowest that Apache Kafka allows by default.
const shortSession = 6 * time.Second

// testMember is a member of the group "g", which has just had a response to a heartbeat or a SyncGroup.
type testMember struct {
	*client
	commit *kmsg.OffsetCommitRequest
	beat   kmsg.Request
}

func (c *client) joinClassic(session time.Duration) *testMember {
	join := subscribingJoin("")
	join.SessionTimeoutMillis = int32(session.Milliseconds())
	joined := ask[*kmsg.JoinGroupResponse](c, join)
	c.wantSynced(joined, 0)
	m := &testMember{c, offsetCommit(9, "g", "t", 0, 1), heartbeatRequest("g", joined.MemberID, joined.Generation)}
	m.commit.MemberID, m.commit.Generation = joined.MemberID, joined.Generation
	return m
}

func (c *client) joinConsumer() *testMember {
	beat := consumerJoin("g", "m", "t")
	beat.MemberEpoch = c.heartbeat(beat).MemberEpoch
	beat.SubscribedTopicNames, beat.Topics = nil, nil
	m := &testMember{c, offsetCommit(9, "g", "t", 0, 1), beat}
	m.commit.MemberID, m.commit.Generation = "m", beat.MemberEpoch
	return m
}

// pipeline sends the requests and a heartbeat. It returns their codes, once the heartbeat has succeeded.
func (m *testMember) pipeline(requests ...kmsg.Request) (codes []int16) {
	m.t.Helper()
	requests, first := append(requests, m.beat), m.corr+1
	go func() {
		for _, req := range requests {
			m.send(req)
		}
	}()
	for i, req := range requests {
		switch resp := m.receive(req, first+int32(i)).(type) {
		case *kmsg.OffsetCommitResponse:
			codes = append(codes, committed(resp).ErrorCode)
		case *kmsg.TxnOffsetCommitResponse:
			codes = append(codes, resp.Topics[0].Partitions[0].ErrorCode)
		case *kmsg.OffsetFetchResponse:
			codes = append(codes, resp.Groups[0].ErrorCode)
		case *kmsg.HeartbeatResponse:
			m.want("Heartbeat", resp.ErrorCode, errcode.None)
		case *kmsg.ConsumerGroupHeartbeatResponse:
			m.want("ConsumerGroupHeartbeat", resp.ErrorCode, errcode.None)
		}
	}
	synctest.Wait()
	return codes
}

func (m *testMember) wantCodes(got []int16, want ...int16) {
	m.t.Helper()
	if !slices.Equal(got, want) {
		m.t.Errorf("codes %v, want %v", got, want)
	}
}

func TestHangingRequestsYieldToAHeartbeatWithinTheSession(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"classic", "consumer", "classic, forwarded", "consumer, forwarded", "classic, reconnected"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				front, d := openSharedAddress(t, slowBy(time.Hour))
				d.fake.topic("t", 1)
				if !strings.HasSuffix(name, "forwarded") {
					front = d
				}
				var m *testMember
				if strings.HasPrefix(name, "classic") {
					m = front.dial().joinClassic(shortSession)
				} else {
					m = front.dial().joinConsumer()
				}
				if strings.HasSuffix(name, "reconnected") {
					m.client = front.dial()
				}
				backlog := slices.Repeat([]kmsg.Request{m.commit}, 2*pipelineShare)
				for _, requests := range [][]kmsg.Request{{m.commit}, {offsetFetch(8, "g", "t")}, backlog} {
					heard := time.Now()
					<-time.After(shortSession / 2)
					m.wantCodes(m.pipeline(requests...), slices.Repeat([]int16{errcode.CoordinatorLoading}, len(requests))...)
					if silence := time.Since(heard); silence != shortSession-heartbeatMargin {
						t.Errorf("%d × %T: the heartbeats were %v apart", len(requests), requests[0], silence)
					}
				}
			})
		})
	}
}

func TestSlowOffsetCommitsSucceedWhileNoHeartbeatIsDue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, slowBy(6*time.Second))
		d.fake.topic("t", 1)
		m := d.dial().joinClassic(45 * time.Second)
		m.wantCodes(m.pipeline(m.commit, m.commit, m.commit, m.commit), errcode.None, errcode.None, errcode.CoordinatorLoading, errcode.CoordinatorLoading)
		for range 4 { // these are no backlog
			m.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](m.client, m.commit)).ErrorCode, errcode.None)
			<-time.After(2 * runGap)
		}
	})
}

func TestAForwardedCommitDoesNotWaitForAStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		front, owner := openSharedAddress(t, func(c *Config) { c.Engine = outageEngine{c.Engine.(*fake)} })
		owner.fake.setInDoubt(true)
		c, began := front.dial(), time.Now()
		c.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](c, offsetCommit(9, "g", "t", 0, 1))).ErrorCode, errcode.CoordinatorLoading)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("it waited %v", waited)
		}
	})
}

func TestACommitThatFailsAfterAWaitKeepsItsCoordinator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, slowBy(slowRequest))
		d.fake.topic("t", 1)
		m := d.dial().joinClassic(shortSession)
		d.fake.setFail(queentype.ErrUnavailable)
		m.wantCodes(m.pipeline(m.commit), errcode.CoordinatorLoading)
	})
}

// In a classic group, a commit counts as a heartbeat.
func TestAMemberWithoutHeartbeatsCanCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, slowBy(slowRequest/2))
		d.fake.topic("t", 1)
		m := d.dial().joinClassic(shortSession)
		commit := func() {
			m.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](m.client, m.commit)).ErrorCode, errcode.None)
		}
		for began := time.Now(); time.Since(began) <= shortSession; {
			commit()
		}
		d.engine.(*slowOffsets).delay = 2 * shortSession
		commit()
		m.pipeline()
	})
}

func TestASessionDoesNotExpireDuringASlowOffsetCommit(t *testing.T) {
	t.Parallel()
	for _, mixed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := open(t, slowBy(time.Hour), func(c *Config) { c.Groups.ConsumerSession = time.Hour })
			d.fake.topic("t", 1)
			m, alive := d.dial().joinClassic(shortSession), errcode.None
			if mixed {
				m.want("ConsumerGroupHeartbeat", m.heartbeat(consumerJoin("g", "m", "t")).ErrorCode, errcode.None)
				alive = errcode.RebalanceInProgress
			}
			for _, next := range []struct {
				silence time.Duration
				code    int16
			}{{shortSession / 2, alive}, {shortSession + time.Second, errcode.UnknownMemberID}} {
				m.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](m.client, m.commit)).ErrorCode, errcode.CoordinatorLoading)
				<-time.After(next.silence)
				m.want(fmt.Sprint("Heartbeat, mixed=", mixed), ask[*kmsg.HeartbeatResponse](m.client, m.beat).ErrorCode, next.code)
			}
		})
	}
}

func TestTheCommitsOfAMemberThatHasDisconnectedDoNotYield(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, slowBy(shortSession-time.Second))
		d.fake.topic("t", 1)
		m := d.dial().joinClassic(shortSession)
		m.send(m.commit)
		_ = m.conn.Close()
		<-time.After(shortSession)
		if _, got := fetchedOffset(t, ask[*kmsg.OffsetFetchResponse](d.dial(), offsetFetch(8, "g", "t"))); got.Offset != 1 {
			t.Errorf("the offset is %d", got.Offset)
		}
	})
}

func TestASessionDoesNotExpireDuringASlowTxnOffsetCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, slowBy(2*shortSession))
		d.fake.topic("t", 1)
		m := d.dial().joinConsumer()
		m.wantCodes(m.pipeline(&kmsg.TxnOffsetCommitRequest{
			Version: 4, TransactionalID: "x", Group: "g", MemberID: "m", Generation: m.commit.Generation,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}},
		}), errcode.None)
	})
}

// slowRecords delays each write of a group's members.
type slowRecords struct{ *slowOffsets }

func (e slowRecords) WriteGroupRecords(ctx context.Context, _ store.SlotRecords) (int64, error) {
	return 1, delay.Sleep(ctx, e.delay)
}

func TestASessionDoesNotExpireDuringASlowConsumerGroupHeartbeat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, slowBy(shortSession+time.Second), func(c *Config) { c.Engine = slowRecords{c.Engine.(*slowOffsets)} })
		d.fake.topic("t", 1)
		d.dial().joinConsumer().pipeline()
	})
}
