//go:build long

package consume_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// manyPartitions is a broker with the queue "q", whose calls can be counted and lost.
type manyPartitions struct {
	enginetest.StoredLog
	proxy *enginetest.Proxy
}

// openManyPartitions gives each partition the message "1".
func openManyPartitions(t *testing.T, partitions ...string) manyPartitions {
	proxy, db := enginetest.OpenThroughProxy(t)
	l := manyPartitions{enginetest.OpenStoredLog(t, db), proxy}
	l.push("1", partitions...)
	return l
}

func (l manyPartitions) push(id string, partitions ...string) {
	for _, name := range partitions {
		l.Must(l.Push(l.T.Context(), []queentype.Message{enginetest.Msg("q", name, id, "1")})[0].Err)
	}
}

// commits counts the commits that have acquired or acknowledged records.
func (l manyPartitions) commits() int {
	return enginetest.Query[int](l.T, l.DB, `SELECT count(DISTINCT xmin::text) FROM calls WHERE answer ? 'grants'`)
}

// wantPop compares each message's partition, id and delivery count. The pop completes the batches of done.
func (l manyPartitions) wantPop(batch int, want string, done ...queentype.Popped) []queentype.Popped {
	l.T.Helper()
	r := queentype.PopRequest{Queue: "q", Group: "g", Ordered: new(false), Batch: batch, Partitions: 256, Acks: &queentype.PopAcks{Acks: completions(done)}}
	got, err := l.Pop(l.T.Context(), r)
	l.Must(err)
	var messages []string
	for _, p := range got {
		for _, m := range p.Messages {
			messages = append(messages, fmt.Sprintf("%s%s/%d", p.Partition, m.TransactionID, m.DeliveryCount))
		}
	}
	for _, result := range r.Acks.Results {
		l.Must(result.Err)
	}
	l.Want(slices.Sorted(slices.Values(messages)), want)
	return got
}

func completions(batches []queentype.Popped) (acks []queentype.Ack) {
	for _, p := range batches {
		for _, m := range p.Messages {
			acks = append(acks, queentype.Ack{TransactionID: m.TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: "g", Status: queentype.AckCompleted})
		}
	}
	return acks
}

func TestOneCallLeasesManySmallPartitions(t *testing.T) {
	t.Parallel()
	l := openManyPartitions(t, "a", "b", "c", "d", "e")
	l.push("2", "b", "d")
	first := l.wantPop(5, "[a1/1 b1/1 b2/1 c1/1 d1/1]")
	l.Want([]int{l.commits(), l.Count(`share_partitions`)}, []int{1, 4})
	l.push("2", "a") // beside a message that is still leased
	second := l.wantPop(100, "[a2/1 d2/1 e1/1]")
	l.wantPop(100, "[]")

	// A lease that was not sent does not count, and one that has expired does.
	l.Delivery.Release(t.Context(), second[0].LeaseID)
	second = l.wantPop(100, "[a2/1 d2/1 e1/1]")
	enginetest.Query[int](t, l.DB, enginetest.ExpireSQL, second[0].LeaseID.String())
	for _, p := range second {
		l.Delivery.LeaseEnded("g", p.PartitionID, store.Acked{Unordered: true})
	}
	second = l.wantPop(100, "[a2/2 d2/2 e1/2]")

	acks := completions(append(first, second...))
	acks[0].Status = queentype.AckDead
	for _, result := range l.Ack(t.Context(), acks) {
		l.Must(result.Err)
	}
	l.Want([]any{enginetest.DepthOf(t, l.Broker, "q", new("g")), l.Count(`share_ranges`), l.Count(`dead_letters`)}, []any{" a=0 b=0 c=0 d=0 e=0", 0, 1})
}

func TestPopCarriesTheAckOfAnotherPartition(t *testing.T) {
	t.Parallel()
	l := openManyPartitions(t, "a", "b", "c")
	var job []queentype.Popped
	for _, name := range []string{"a", "b", "c"} {
		job = l.wantPop(1, "["+name+"1/1]", job...)
	}
	l.Want([]int{l.commits(), l.Count(`share_ranges`)}, []int{3, 1})
	l.wantPop(1, "[]", job...)
	l.Want(l.Count(`share_ranges`), 0)
}

func TestLostResponseOfASharedCallCountsOneDelivery(t *testing.T) {
	t.Parallel()
	for _, late := range []bool{false, true} {
		l := openManyPartitions(t, "a")
		job := l.wantPop(1, "[a1/1]")
		l.push("1", "b", "c")
		deliver := func() {}
		if lease := job[0].LeaseID.String(); late { // only the fast path sends a lease as text
			deliver = l.proxy.Delay(t, lease)
		} else {
			l.proxy.Lose(lease)
		}
		got := l.wantPop(100, "[b1/1 c1/1]", job...)
		l.Delivery.Release(t.Context(), got[0].LeaseID)
		deliver()
		l.Want(l.proxy.Count(), 1)
		l.wantPop(100, "[b1/1 c1/1]")
		l.Want(l.Count(`share_ranges`), 2)
	}
}

func TestLockedPartitionDelaysNoOtherOfItsGroup(t *testing.T) {
	t.Parallel()
	l := openManyPartitions(t, "a", "b")
	l.wantPop(100, "[a1/1 b1/1]")
	l.push("2", "a", "b")
	tx, err := l.Pool.Begin(t.Context())
	l.Must(err)
	l.Must(enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM share_partitions ORDER BY partition_id LIMIT 1 FOR UPDATE`)))
	l.wantPop(100, "[b2/1]")

	popped := make(chan []queentype.Popped)
	go func() {
		got, err := l.Pop(t.Context(), queentype.PopRequest{Queue: "q", Group: "g", Ordered: new(false), Wait: time.Hour})
		if err != nil {
			t.Error(err)
		}
		popped <- got
	}()
	l.UntilBlocked(t) // it does not spin
	l.push("3", "b")
	l.wantPop(1, "[b3/1]")
	l.Must(tx.Rollback(t.Context()))
	l.Want(len(<-popped), 1)
}

func TestShareAckDoesNotWaitForAnotherPartition(t *testing.T) {
	t.Parallel()
	_, db := enginetest.OpenThroughProxy(t)
	l := enginetest.OpenStoredLog(t, db)
	q := newTopic(l, nil, "t")
	q.push("0", "a")
	q.push("1", "b")
	r := q.request("m", 10)
	r.Partitions = append(r.Partitions, q.at(1))
	q.Want(strings.Count(q.send(r), "0-0x1"), 2)
	release := q.request("m", 0)
	release.Acks = []queentype.ShareAcks{{Partition: q.at(1), Batches: []queentype.ShareAckBatch{acks(0, 0, queentype.ShareRelease)}}}
	q.Want(q.send(release), "")
	tx, err := l.Pool.Begin(t.Context())
	q.Must(err)
	q.Must(enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM share_partitions ORDER BY partition_id DESC LIMIT 1 FOR UPDATE`)))

	r.Acks = []queentype.ShareAcks{{Partition: q.at(0), Batches: []queentype.ShareAckBatch{acks(0, 0, queentype.ShareAccept)}}}
	fetched := make(chan error, 1)
	go func() { fetched <- enginetest.ErrorOf(q.ShareFetch(t.Context(), r)) }()
	l.UntilBlocked(t)
	unacknowledged := q.Count(`share_ranges WHERE state = 'acquired'`)
	q.Must(tx.Rollback(t.Context()))
	q.Must(<-fetched)
	q.Want(unacknowledged, 0)
}

func TestShareFetchCommitsAllItsPartitionsAtOnce(t *testing.T) {
	t.Parallel()
	_, db := enginetest.OpenThroughProxy(t)
	l := manyPartitions{StoredLog: enginetest.OpenStoredLog(t, db)}
	q := newTopic(l.StoredLog, nil, "t")
	r := q.request("m", 10)
	r.Partitions = append(r.Partitions, q.at(1))
	for round := range int64(3) {
		q.push("0", fmt.Sprint(round))
		q.push("1", fmt.Sprint(round))
		q.Want(q.send(r), strings.Repeat(fmt.Sprintf(" %d-%[1]dx1 b%[1]d", round), 2)[1:])
		accept := []queentype.ShareAckBatch{acks(round, round, queentype.ShareAccept)}
		r.Acks = []queentype.ShareAcks{{Partition: q.at(0), Batches: accept}, {Partition: q.at(1), Batches: accept}}
	}
	q.Want(q.send(r), "")
	q.Want([]int{l.commits(), q.rows("share_ranges")}, []int{4, 0})
	q.Want(strings.Count(q.send(r), "already acknowledged"), 2)
}
