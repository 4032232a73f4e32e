package kafkawire

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store"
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
		time.AfterFunc(time.Second, func() { d.fake.setInDoubt(false) })
		want(c.send(commit), errcode.None, time.Second)
	})
}

// slowCommits delays each offset commit.
type slowCommits struct {
	*fake
	delay time.Duration
}

func (e slowCommits) CommitOffsets(ctx context.Context, group string, fence store.Fence, cs []queentype.Cursor) ([]queentype.Cursor, error) {
	<-time.After(e.delay)
	return e.fake.CommitOffsets(ctx, group, fence, cs)
}

func TestABacklogOfSlowOffsetCommitsLetsAHeartbeatThrough(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.Engine = slowCommits{c.Engine.(*fake), 6 * time.Second} })
		d.fake.topic("t", 1)
		c, commit, beat := d.dial(), offsetCommit(9, "g", "t", 0, 1), heartbeatRequest("g", "m", 1)
		code := func(correlation int32) int16 {
			return committed(c.receive(commit, correlation).(*kmsg.OffsetCommitResponse)).ErrorCode
		}
		go func() {
			for _, req := range []kmsg.Request{commit, commit, commit, commit, beat, commit} {
				c.send(req)
			}
		}()
		for i, want := range []int16{errcode.None, errcode.None, errcode.CoordinatorLoading, errcode.CoordinatorLoading} {
			c.want("OffsetCommit", code(int32(1+i)), want)
		}
		c.receive(beat, 5)
		c.want("the commit after the heartbeat", code(6), errcode.None)
	})
}

func TestASessionDoesNotExpireDuringASlowOffsetCommit(t *testing.T) {
	t.Parallel()
	const session = 10 * time.Second // as in Sarama and aiokafka
	for _, mixed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := open(t, func(c *Config) { c.Engine = slowCommits{c.Engine.(*fake), session + 4*time.Second} })
			d.fake.topic("t", 1)
			c, join, commit := d.dial(), subscribingJoin(""), offsetCommit(8, "g", "t", 0, 1)
			join.SessionTimeoutMillis = int32(session.Milliseconds())
			m, alive := ask[*kmsg.JoinGroupResponse](c, join), errcode.None
			c.wantSynced(m, 0)
			if mixed {
				c.want("ConsumerGroupHeartbeat", c.heartbeat(consumerJoin("g", "m", "t")).ErrorCode, errcode.None)
				alive = errcode.RebalanceInProgress
			}
			commit.MemberID, commit.Generation = m.MemberID, m.Generation
			beat := heartbeatRequest("g", m.MemberID, m.Generation)
			for _, next := range []struct {
				silence time.Duration
				code    int16
			}{{session / 2, alive}, {session + time.Second, errcode.UnknownMemberID}} {
				c.want("OffsetCommit", committed(ask[*kmsg.OffsetCommitResponse](c, commit)).ErrorCode, errcode.None)
				<-time.After(next.silence)
				c.want(fmt.Sprint("Heartbeat, mixed=", mixed), ask[*kmsg.HeartbeatResponse](c, beat).ErrorCode, next.code)
			}
		})
	}
}
