//go:build long

package consume_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// slowRate allows three jobs at once, and then one every 54 minutes. So the time that a test takes does not matter.
const slowRate, slowSpacing = "72/60h", 54*time.Minute + time.Second

// passTime lets time pass, and makes the brokers forget the limits that they expect.
func (q topic) passTime(d time.Duration) {
	storetest.NewClock(q.T, q.DB).Advance(d)
	q.Shares.InvalidateGroup(q.name)
	q.other.Shares.InvalidateGroup(q.name)
}

// waitsFor lists the limits for which the jobs with one-letter ids wait.
func (q topic) waitsFor(ids string) string {
	q.T.Helper()
	var limits []string
	for _, id := range ids {
		j, err := q.Job(q.T.Context(), q.ref(string(id)))
		q.Must(err)
		limits = append(limits, fmt.Sprintf("%c:%s", id, j.WaitsFor))
	}
	return strings.Join(limits, " ")
}

// from pops one partition by its name, which asks PostgreSQL even if the broker expects a limit.
func (q jobs) from(partition, want string) queentype.Popped {
	q.T.Helper()
	r := q.popRequest(9)
	r.Partition = partition
	return q.popWith(r, want)
}

func (q jobs) completeAll(p queentype.Popped) {
	enginetest.AckAll(q.T, q.Broker, p, queentype.AckCompleted)
}

func TestRatesAndPartitionLimits(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){
		"rate": queueRate, "retries": retriesCountForTheRate, "changed rate": changedRateAppliesAtOnce, "partition rate": partitionRate,
		"partition leases": partitionLeases, "concurrent": concurrentPopsKeepTheRate, "rate wakes": rateWakesPops, "ack wakes": ackWakesALimitedPartition,
		"raised limit": raisedLimitWakesPops, "markers": markersDoNotCount, "deleted group": deletedGroupForgetsItsRates, "clock": clockSetBackStopsNoGroup,
		"lease limit": jobNamesTheLeaseLimit, "repeated id": unsentJobsDoNotCount, "ended limit": endedLimitCountsNoWait,
	})
}

func queueRate(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new(slowRate)})
	q.push("0", "abcdefghi")
	q.Want(q.waitsFor("a"), "a:")
	q.completeAll(q.from("0", "a1 b1 c1"))
	q.push("1", "xyz")
	q.pop(9, "")
	q.elsewhere().pop(9, "")
	q.Want(q.waitsFor("adx"), "a: d:maxRate x:maxRate")
	q.popWith(queentype.PopRequest{Queue: q.name, Partition: "1", Group: q.name + "-other", Batch: 9}, "x1 y1 z1") // each group has its own
	q.passTime(slowSpacing)
	q.completeAll(q.elsewhere().from("1", "x1"))
	q.from("0", "")
	q.passTime(1000 * time.Hour) // an idle time saves up nothing more
	q.completeAll(q.from("0", "d1 e1 f1"))
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{Start: true})))
	q.pop(9, "")
}

func retriesCountForTheRate(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new(slowRate), RetryDelayMs: new(int64(0))})
	q.push("0", "a")
	for _, want := range []string{"a1", "a2", "a3"} {
		q.Must(q.settle(q.pop(1, want), "a", queentype.AckFailed))
	}
	q.pop(1, "")
	q.Want(q.waitsFor("a"), "a:maxRate")
	q.passTime(slowSpacing)
	q.pop(1, "a4")
}

func changedRateAppliesAtOnce(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new("1/d")})
	q.push("0", "abcdefghi")
	q.completeAll(q.pop(9, "a1"))
	q.pop(9, "")
	q.merge(queentype.OptionsPatch{MaxRate: new("3600/100h")})
	q.completeAll(q.from("0", "b1 c1 d1 e1 f1 g1 h1 i1"))
	q.push("0", "jk")
	q.merge(queentype.OptionsPatch{MaxRate: new("1/h")}) // the nine starts cost one interval, and not nine
	q.pop(9, "")
	q.passTime(67 * time.Minute)
	q.completeAll(q.pop(9, "j1"))
	q.merge(queentype.OptionsPatch{MaxRate: new("")})
	q.pop(9, "k1")
}

func partitionRate(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRatePerPartition: new(slowRate)})
	q.push("0", "abcde")
	q.completeAll(q.from("0", "a1 b1 c1"))
	q.pop(9, "")
	q.push("1", "x")
	q.completeAll(q.pop(9, "x1"))
	q.elsewhere().pop(9, "")
	q.Want(q.waitsFor("d"), "d:maxRatePerPartition")
	q.passTime(slowSpacing)
	q.elsewhere().from("0", "d1")
}

func partitionLeases(q jobs) {
	q.merge(queentype.OptionsPatch{MaxLeasedPerPartition: new(2), RetryDelayMs: new(hourMs)})
	q.push("0", "abcdef")
	first := q.pop(9, "a1 b1")
	q.pop(9, "")
	q.elsewhere().pop(9, "")
	q.Want(q.waitsFor("ac"), "a: c:maxLeasedPerPartition")
	q.push("1", "xyz")
	q.pop(9, "x1 y1")
	enginetest.ExpireLease(q.T, q.Broker, first)
	first = q.from("0", "a2 b2")
	if q.ordered { // a failed job holds up its partition
		return
	}
	q.Must(q.settle(first, "ab", queentype.AckFailed)) // jobs that await a retry hold up nobody
	second := q.pop(9, "c1 d1")
	q.Must(q.elsewhere().settle(second, "d", queentype.AckCompleted))
	q.elsewhere().pop(9, "e1")
	q.cancel("c")
	q.from("0", "f1")
}

func concurrentPopsKeepTheRate(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new("720/600h"), MaxRatePerPartition: new("360/600h")}) // 21 and 11 at once
	for _, partition := range []string{"0", "1"} {
		enginetest.PushTo(q.T, q.Broker, q.name, partition, 50)
	}
	var started [2]atomic.Int64
	var wg sync.WaitGroup
	for i := range 8 {
		at, r := []jobs{q, q.elsewhere()}[i%2], q.popRequest(1+i/2)
		r.AutoAck, r.Partitions = true, 1+i/4
		wg.Go(func() {
			for idle := 0; idle < 5 || idle < 500 && started[0].Load()+started[1].Load() < 21; idle++ {
				got, err := at.Pop(q.T.Context(), r)
				if err != nil {
					q.T.Error(err)
					return
				}
				for _, p := range got {
					started[p.Partition[0]-'0'].Add(int64(len(p.Messages)))
					idle = 0
				}
			}
		})
	}
	wg.Wait()
	a, b := started[0].Load(), started[1].Load()
	q.Want([]int64{min(a, b), max(a, b)}, "[10 11]")
}

func rateWakesPops(q jobs) {
	for _, patch := range []queentype.OptionsPatch{{MaxRate: new("5/s")}, {MaxRate: new(""), MaxRatePerPartition: new("5/s")}} {
		q.merge(patch)
		q.push("0", map[bool]string{true: "abc", false: "def"}[patch.MaxRatePerPartition == nil])
		r := q.popRequest(9)
		r.AutoAck, r.Wait = true, time.Minute
		for range 3 {
			got, err := q.Pop(q.T.Context(), r)
			q.Must(err)
			q.Want(len(got) == 1 && len(got[0].Messages) == 1, true)
		}
	}
}

func ackWakesALimitedPartition(q jobs) {
	q.merge(queentype.OptionsPatch{MaxLeasedPerPartition: new(1)})
	q.push("0", "abcd")
	held := q.pop(9, "a1")
	for i, forget := range []bool{false, true} {
		if forget { // as after a job of more than a few seconds
			q.Shares.Forget()
		}
		q.Must(q.settle(held, string(rune('a'+i)), queentype.AckCompleted))
		held = q.pop(9, string(rune('b'+i))+"1") // without a scan, which would hide a lost wake-up
		q.pop(9, "")
	}
	received := q.waitingPop(q.popRequest(9))
	q.Must(q.elsewhere().settle(held, "c", queentype.AckCompleted))
	q.Want(received(), "d1 <nil>")
}

func raisedLimitWakesPops(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new("1/d")})
	q.push("0", "abc")
	q.completeAll(q.pop(9, "a1"))
	r := q.popRequest(1)
	r.AutoAck = true
	received := q.waitingPop(r)
	q.elsewhere().merge(queentype.OptionsPatch{MaxRate: new(""), MaxRatePerPartition: new("1/d")})
	q.Want(received(), "b1 <nil>")
	received = q.waitingPop(r)
	q.elsewhere().merge(queentype.OptionsPatch{MaxRatePerPartition: new("")})
	q.Want(received(), "c1 <nil>")
}

func markersDoNotCount(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new(slowRate), MaxRatePerPartition: new(slowRate)})
	for i := range 8 {
		q.begin(fmt.Sprint(i))(i%2 == 0)
	}
	r, started := q.popRequest(1), 0
	r.AutoAck = true
	for range 8 {
		got, err := q.Pop(q.T.Context(), r)
		q.Must(err)
		started += len(got)
		q.passTime(time.Second) // a refund lacks the time since its claim
	}
	q.Want(started, 3)
}

// A batch ends before an id that it already has, so an ordered claim releases its first attempt.
func unsentJobsDoNotCount(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new("90/60h"), DedupWindowSeconds: new(0)}) // 3.5 at once
	for range 5 {
		q.push("0", "a")
	}
	for range 3 {
		q.completeAll(q.from("0", "a1"))
	}
	q.from("0", "")
}

func endedLimitCountsNoWait(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRatePerPartition: new("36/s")})
	enginetest.PushTo(q.T, q.Broker, q.name, "0", 200)
	pops := func(n, batch int) int {
		r := q.popRequest(batch)
		r.AutoAck, r.Wait = true, time.Minute
		for range n {
			enginetest.PopBatch(q.T, q.Broker, r)
		}
		return int(enginetest.CounterValue(q.T, q.Shares.LimitWaits(queentype.LimitPartitionRate)))
	}
	pops(3, 9)
	q.merge(queentype.OptionsPatch{MaxRatePerPartition: new("")})
	waits := pops(20, 1)
	q.Want(pops(20, 1), waits)
}

func deletedGroupForgetsItsRates(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new("1/d"), MaxRatePerPartition: new("1/d")})
	q.push("0", "a")
	q.completeAll(q.pop(9, "a1"))
	q.Want(q.rows("start_rates"), 2)
	q.Must(q.DeleteGroup(q.T.Context(), q.name, store.Fence{}))
	q.Want(q.rows("start_rates"), 0)
}

func clockSetBackStopsNoGroup(q jobs) {
	q.merge(queentype.OptionsPatch{MaxRate: new("1/m")})
	q.push("0", "ab")
	q.completeAll(q.pop(9, "a1"))
	q.passTime(-24 * time.Hour)
	q.pop(9, "b1")
}

func jobNamesTheLeaseLimit(q jobs) {
	q.merge(queentype.OptionsPatch{MaxLeased: new(1)})
	q.push("0", "a")
	p := q.pop(9, "a1")
	q.push("1", "x")
	q.Want(q.waitsFor("x"), "x:maxLeased")
	q.completeAll(p)
	q.Want(q.waitsFor("x"), "x:")
}

// A broker cuts its wants to the limit, so only a direct call shows that PostgreSQL keeps it.
func TestPostgreSQLKeepsThePartitionsLeaseLimit(t *testing.T) {
	t.Parallel()
	w := &lockTwins{kind: store.GroupShare}
	l := w.open(t)
	l.Exec(`UPDATE queues SET max_leased_per_partition = 2`)
	for _, want := range []string{"[[{0 1 1 false}]]", "[[]]"} {
		states, err := l.DB.ShareStates(t.Context(), "g", w.partitions)
		l.Must(err)
		result, err := l.DB.ApplyShare(t.Context(), uuid.New(), &store.ShareCall{
			ShareKey: store.ShareKey{Partition: w.partitions[0], Group: "g"}, Kind: w.kind, Reset: states[0].Reset, Epoch: states[0].StoredEpoch,
			Wants: []store.ShareWant{{Member: "m", Records: 5, Bytes: 1000, First: true, LockMs: hourMs, LocksMax: 100}},
			Proposal: store.ShareProposal{
				Firsts: []int64{0}, Lasts: []int64{9}, Producers: []int64{store.ShareCommitted}, BatchEnds: []int64{9}, BatchTotals: []int64{10},
			},
		})
		l.Must(err)
		l.Want(result.Grants, want)
	}
}

func TestShareGroupsKeepTheLimits(t *testing.T) {
	t.Parallel()
	waiting := func(q topic, member string) string {
		r := q.request(member, 9)
		r.MaxWait = time.Minute
		return q.send(r)
	}
	runCases(t, map[string]func(topic){
		"rate": func(q topic) {
			q.merge(queentype.OptionsPatch{MaxRate: new(slowRate)})
			q.produce(10)
			q.Want([]string{q.fetch("a", 9), q.fetch("b", 9), q.elsewhere().fetch("b", 9)}, []string{"0-2x1 b9", "", ""})
			q.Must(q.ack("a", queentype.ShareAckBatch{First: 0, Last: 2, Types: []queentype.ShareAckType{queentype.ShareAccept}}))
			q.passTime(slowSpacing)
			q.Want(q.fetch("b", 9), "3-3x1 b9")
		},
		"partition leases": func(q topic) {
			q.merge(queentype.OptionsPatch{MaxLeasedPerPartition: new(2)})
			q.produce(10)
			q.Want([]string{q.fetch("a", 9), q.elsewhere().fetch("b", 9)}, []string{"0-1x1 b9", ""})
			q.Must(q.ack("a", queentype.ShareAckBatch{First: 0, Last: 0, Types: []queentype.ShareAckType{queentype.ShareAccept}}))
			q.Want(waiting(q.elsewhere(), "b"), "2-2x1 b9")
		},
		"rates wake": func(q topic) {
			q.merge(queentype.OptionsPatch{MaxRate: new("10/s"), MaxRatePerPartition: new("5/s")})
			q.produce(10)
			q.Want([]string{waiting(q, "a"), waiting(q, "b"), waiting(q, "a")}, []string{"0-0x1 b9", "1-1x1 b9", "2-2x1 b9"})
		},
	})
}

// Neither the waiting pops nor the pushes to a limited partition may cause attempts.
func TestLimitedGroupDoesNotSpin(t *testing.T) {
	t.Parallel()
	limits := map[string]queentype.OptionsPatch{
		"maxRate": {MaxRate: new("1/d")}, "maxRatePerPartition": {MaxRatePerPartition: new("1/d")}, "maxLeasedPerPartition": {MaxLeasedPerPartition: new(1)},
	}
	cases := map[string]func(jobs){}
	for name, patch := range limits {
		cases[name] = func(q jobs) {
			q.merge(patch)
			q.push("0", "ab")
			waits := func() int { return int(enginetest.CounterValue(q.T, q.Shares.LimitWaits(queentype.Limit(name)))) }
			before, began := waits(), time.Now()
			if p := q.pop(9, "a1"); patch.MaxLeasedPerPartition == nil {
				q.completeAll(p)
			}
			q.from("0", "")
			q.Want(waits() > before, !q.ordered || patch.MaxLeasedPerPartition == nil) // an ordered partition waits for its one lease
			ctx, cancel := context.WithCancel(q.T.Context())
			var wg sync.WaitGroup
			defer wg.Wait()
			defer cancel()
			r := q.popRequest(9)
			r.Wait = time.Minute
			const pops, pushes = 20, 200
			for range pops {
				wg.Go(func() { _, _ = q.Pop(ctx, r) })
			}
			q.await("the pops to wait", func() bool { return q.ReadySet.Waiting(q.name, "") })
			for range pushes {
				enginetest.PushTo(q.T, q.Broker, q.name, "0", 1)
			}
			// Each pop may try once, and then one of them each second.
			if n, most := waits()-before, pops+3+2*int(1+time.Since(began).Seconds()); n > most {
				q.T.Errorf("%d attempts met the limit, want at most %d", n, most)
			}
		}
	}
	runForBothKinds(t, cases)
}
