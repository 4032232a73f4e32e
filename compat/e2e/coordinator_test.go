//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
	"queenmq/compat/testkit/poll"
)

// coordinated returns the name of a new group that the broker by coordinates. It first waits until
// both that broker and the case's broker list all brokers, so that the group will not move.
func coordinated(t *suite.T, by *broker.Process, brokers int) string {
	w := t.DialTo(by.Kafka)
	for _, at := range []*suite.Wire{t.Dial(), w} {
		for n := 0; n != brokers; {
			md := suite.Ask[*kmsg.MetadataResponse](at, kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, suite.Newest))
			n = len(md.Brokers)
			if n != brokers && !t.Pause(50*time.Millisecond) {
				t.Fatalf("%d brokers, want %d", n, brokers)
			}
		}
	}
	for {
		group := t.Group()
		if coordinatorAt(w, group) == by.Kafka {
			return group
		}
		if !t.Pause(10 * time.Millisecond) {
			t.Fatalf("%s coordinates no group", by.Kafka)
		}
	}
}

// coordinatorAt returns the address of a group's coordinator according to this broker, or "" if there
// is none.
func coordinatorAt(w *suite.Wire, group string) string {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKeys = []string{group}
	c := suite.Ask[*kmsg.FindCoordinatorResponse](w, req, w.T.Max(kmsg.FindCoordinator, suite.Newest)).Coordinators[0]
	if c.ErrorCode != 0 {
		return ""
	}
	return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
}

// movedFrom waits until the case's broker names a coordinator other than addr, and returns it.
func movedFrom(t *suite.T, group, addr string) string {
	w := t.Dial()
	for {
		if now := coordinatorAt(w, group); now != "" && now != addr {
			return now
		}
		if !t.Pause(50 * time.Millisecond) {
			t.Fatalf("%s still coordinates %s", addr, group)
		}
	}
}

// pausedNow sends SIGSTOP to a broker and waits until the process has stopped.
func pausedNow(t *suite.T, p *broker.Process) {
	t.Must(p.Signal(syscall.SIGSTOP), "stop a broker")
	for {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID()))
		if errors.Is(err, fs.ErrNotExist) {
			return // not Linux: assume that it has stopped
		}
		t.Must(err, "look at a process")
		if _, state, ok := strings.Cut(string(b), ") "); ok && state[0] == 'T' {
			return
		}
		if !t.Pause(time.Millisecond) {
			t.Fatalf("broker %d did not stop", p.PID())
		}
	}
}

// A coordinator is paused until it has been replaced, and then resumes with a commit waiting on its
// connection. That commit must be rejected, and the successor's committed offset must stay.
func pausedCoordinatorCannotCommit(t *testing.T, a, b *broker.Process) {
	harness.OnAddr(t, b.Kafka, 2*time.Minute, func(ctx context.Context, k *suite.T) {
		tp := k.Topic(1)
		group := coordinated(k, a, 3)
		v := k.Max(kmsg.OffsetCommit, suite.Newest)
		old := k.DialTo(a.Kafka)
		j := k.Stable(old, group)
		k.WantCode("the first commit", old.Commit(group, tp, v, suite.Commit{Member: j.MemberID, Generation: j.Generation, Offset: 5}), 0)

		pausedNow(k, a)
		defer func() { _ = a.Signal(syscall.SIGCONT) }()
		stale := suite.OffsetCommitRequest(group, tp, suite.Commit{Member: j.MemberID, Generation: j.Generation, Offset: 1})
		old.Send(stale, v)
		beat := kmsg.NewPtrHeartbeatRequest()
		beat.Group, beat.MemberID, beat.Generation = group, j.MemberID, j.Generation
		old.Send(beat, k.Max(kmsg.Heartbeat, suite.Newest))

		var next *suite.Wire
		for settled := false; !settled; { // the new coordinator may not know its role yet
			next = k.DialTo(movedFrom(k, group, a.Kafka))
			settled = k.Heartbeat(next, group, "nobody", 1) != 16
			if !settled && !k.Pause(50*time.Millisecond) {
				k.Fatalf("nobody took the group over")
			}
		}
		leave := &kmsg.LeaveGroupRequest{Group: group, MemberID: j.MemberID}
		k.WantCode("the member leaves or has expired", suite.Ask[*kmsg.LeaveGroupResponse](next, leave, 2).ErrorCode, 0, 25)
		now := k.Stable(next, group)
		k.WantCode("a commit at the successor", next.Commit(group, tp, v, suite.Commit{Member: now.MemberID, Generation: now.Generation, Offset: 9}), 0)

		k.Must(a.Signal(syscall.SIGCONT), "wake a broker")
		k.Must(old.Conn.SetReadDeadline(time.Now().Add(time.Minute)), "set a deadline")
		if n, err := old.Conn.Read(make([]byte, 1)); n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			k.Errorf("the resumed broker kept its old connection: %d bytes, %v", n, err)
		}
		poll.NoError(t, "it has rejoined", func() error {
			if status, _, err := harness.Try(ctx, a, "GET", "/readyz", nil); status != 200 {
				return errors.Join(err, fmt.Errorf("/readyz has status %d", status))
			}
			c, err := net.Dial("tcp", a.Kafka)
			if err != nil {
				return err
			}
			return c.Close()
		})
		for { // the slot may be moving back
			var got kadm.OffsetResponses
			var err error
			asAdmin(k, func(c *kadm.Client) { got, err = c.FetchOffsets(ctx, group) })
			if o, ok := got.Lookup(tp.Name, 0); err == nil && ok && o.Err == nil {
				if o.At != 9 {
					k.Errorf("the group is at %d, want 9", o.At)
				}
				return
			}
			if !k.Pause(50 * time.Millisecond) {
				k.Fatalf("no position: %v", err)
			}
		}
	})
}

// When the coordinator is killed, the members move to its successor and do not reread committed
// records. Their session outlasts the test, so the move cannot wait for it to expire.
func killedCoordinatorIsReplaced(t *testing.T, a, b *broker.Process) {
	const session, n, partitions = 5 * time.Minute, 200, 4
	harness.OnAddr(t, b.Kafka, 2*time.Minute, func(ctx context.Context, k *suite.T) {
		tp := k.Topic(partitions)
		group := coordinated(k, a, 3)
		var mu sync.Mutex
		seen := make(map[string]int)
		var total atomic.Int64
		var members sync.WaitGroup
		ctx, stop := context.WithCancel(ctx)
		defer members.Wait()
		defer stop()
		for range 2 {
			cl := k.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(tp.Name), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.SessionTimeout(session), kgo.HeartbeatInterval(500*time.Millisecond))
			members.Go(func() {
				for ctx.Err() == nil {
					fs := pollBriefly(ctx, cl, 10)
					mu.Lock()
					for _, r := range fs.Records() {
						seen[string(r.Value)]++
						total.Add(1)
					}
					mu.Unlock()
					_ = cl.CommitUncommittedOffsets(ctx) // fails while the group moves
					cl.AllowRebalance()
				}
			})
		}
		producer := k.Client(kgo.DefaultProduceTopic(tp.Name))
		produce := func(from int) {
			var rs []*kgo.Record
			for i := range n {
				rs = append(rs, &kgo.Record{Key: fmt.Append(nil, i), Value: fmt.Append(nil, from+i)})
			}
			k.Must(producer.ProduceSync(ctx, rs...).FirstErr(), "produce")
		}
		committed := func(want int64) {
			for {
				lag := int64(-1)
				asAdmin(k, func(c *kadm.Client) {
					if got, err := c.FetchOffsets(ctx, group); err == nil {
						lag = want
						got.Each(func(o kadm.OffsetResponse) { lag -= o.At })
					}
				})
				if lag == 0 {
					return
				}
				if !k.Pause(100 * time.Millisecond) {
					k.Fatalf("%d of %d are not committed", lag, want)
				}
			}
		}
		produce(0)
		committed(n)
		killed := time.Now()
		k.Must(a.Kill(), "kill a broker")
		next := movedFrom(k, group, a.Kafka)
		for {
			var d kadm.DescribedGroups
			var err error
			asAdmin(k, func(c *kadm.Client) { d, err = c.DescribeGroups(ctx, group) })
			g := d[group]
			if err == nil && g.Err == nil && g.State == "Stable" && len(g.Members) == 2 {
				break
			}
			if !k.Pause(100 * time.Millisecond) {
				k.Fatalf("the group did not come back: %v, %s with %d members", errors.Join(err, g.Err), g.State, len(g.Members))
			}
		}
		k.Notef("%s coordinates, both members back after %s", next, time.Since(killed).Round(10*time.Millisecond))
		produce(n)
		committed(2 * n)
		mu.Lock()
		defer mu.Unlock()
		for i := range n {
			if c := seen[fmt.Sprint(i)]; c != 1 {
				k.Errorf("record %d, committed before the kill, was read %d times", i, c)
			}
		}
		for i := n; i < 2*n; i++ {
			if seen[fmt.Sprint(i)] == 0 {
				k.Errorf("record %d was not read", i)
			}
		}
	})
}
