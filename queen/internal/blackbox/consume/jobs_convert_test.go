//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/queen/queentype"
)

// The model test has the other rules.
func TestConvertingAGroup(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"running jobs": convertBesideRunningJobs, "last delivery": convertAfterTheLastDelivery, "replays": convertBesideAReplay, "size": convertManyPartitions,
		"no retry delay": convertBeforeALateAck, "a failure far ahead": convertBehindAFailure,
	})
}

func (q topic) popAsItIs(want string) queentype.Popped {
	q.T.Helper()
	return q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Batch: 10, Lease: time.Hour, Wait: 2 * time.Minute}, want)
}

func (q topic) convertToKeys() error {
	q.merge(queentype.OptionsPatch{Order: new(queentype.OrderKey)})
	_, err := q.ConvertGroup(q.T.Context(), q.name, q.name, queentype.Conversion{})
	return err
}

func convertBesideRunningJobs(q topic) {
	q.merge(queentype.OptionsPatch{RetryDelayMs: new(time.Hour.Milliseconds())})
	q.pushKeyed("ab", "kl")
	batch := q.popAsItIs("a1 b1")
	q.pushKeyed("cd", "kl")
	for i, status := range []queentype.AckStatus{queentype.AckFailed, queentype.AckCompleted} {
		if err := q.convertToKeys(); !errors.Is(err, queentype.ErrGroupNotEmpty) {
			q.T.Fatalf("after %d acks: %v", i, err)
		}
		q.Must(q.settle(batch, "ab"[i:i+1], status))
	}
	q.Must(q.convertToKeys())
	q.wantPending(3)
	q.popByKey(10, "d1")
	q.popByKey(10, "")
}

func convertBeforeALateAck(q topic) {
	q.pushKeyed("ab", "kl")
	batch := q.popAsItIs("a1 b1")
	q.Must(q.settle(batch, "a", queentype.AckFailed))
	q.wantErr(q.convertToKeys(), queentype.ErrGroupNotEmpty)
	q.Must(q.settle(batch, "b", queentype.AckCompleted))
	q.Must(q.convertToKeys())
	q.popByKey(10, "a2")
}

func convertBehindAFailure(q topic) {
	q.push("0", "a")
	q.Must(q.settle(q.popAsItIs("a1"), "a", queentype.AckFailed))
	q.Exec(`UPDATE retries SET record_offset = 10000 WHERE group_name = $1`, q.name)
	q.wantErr(q.convertToKeys(), queentype.ErrInvalidRequest)
}

func convertAfterTheLastDelivery(q topic) {
	q.merge(queentype.OptionsPatch{MaxDeliveries: new(1), HoldFailed: new(false)})
	q.pushKeyed("ab", "kk")
	q.Must(q.settle(q.popAsItIs("a1"), "a", queentype.AckRetry))
	q.Must(q.convertToKeys())
	q.popByKey(10, "b1")
}

func convertBesideAReplay(q topic) {
	group := jobs{q, true}
	group.pop(1, "")
	q.untilCompleted(false)
	group.kill("0", "a")
	group.kill("0", "a")
	q.Want(group.replayAll(), [2]int{1, 1})
	q.push("1", "b")
	q.Want(group.cancel("b"), "waiting>finished")
	q.Must(q.convertToKeys())
	q.Want(group.replayAll(), [2]int{0, 1})
	q.Want(q.outcomes("b"), "[finished:canceled]")
}

func convertManyPartitions(q topic) {
	const partitions = 1001
	q.name += "-many"
	msgs := make([]queentype.Message, partitions)
	for i := range msgs {
		msgs[i] = queentype.Message{Queue: q.name, Partition: fmt.Sprint(i), Value: []byte("1")}
	}
	for _, pushed := range q.Push(q.T.Context(), msgs) {
		q.Must(pushed.Err)
	}
	for n := 0; n < partitions; {
		got, err := q.Pop(q.T.Context(), queentype.PopRequest{Queue: q.name, Group: q.name, Batch: 256, Partitions: 256, Lease: time.Hour, Wait: time.Minute})
		q.Must(err)
		n += len(got)
	}
	q.Exec(`UPDATE cursors SET lease_until = now() WHERE group_name = $1`, q.name)
	if err := q.convertToKeys(); !errors.Is(err, queentype.ErrInvalidRequest) || !strings.Contains(err.Error(), "too large") {
		q.T.Fatal(err)
	}
}
