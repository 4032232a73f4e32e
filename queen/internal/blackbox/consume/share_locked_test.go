//go:build long

package consume_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// lockLast locks the row of the highest partition in a table, until unlock or the end of the test.
func lockLast(l enginetest.StoredLog, table string) (unlock func()) {
	tx, err := l.Pool.Begin(l.T.Context())
	l.Must(err)
	unlock = func() { _ = tx.Rollback(context.WithoutCancel(l.T.Context())) }
	l.T.Cleanup(unlock)
	l.Must(enginetest.ErrorOf(tx.Exec(l.T.Context(), `SELECT FROM `+table+` ORDER BY partition_id DESC LIMIT 1 FOR UPDATE`)))
	return unlock
}

func TestPopWithMessagesSkipsALockedPartition(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		order, table string
		lastQueue    string
		otherWaits   bool // another pop already waits for the lock
	}{
		"unordered":        {"none", "share_partitions", "q", false},
		"by key":           {"key", "share_partitions", "q", false},
		"behind a commit":  {"none", "share_partitions", "q", true},
		"in another queue": {"none", "share_partitions", "r", false},
		"ordered":          {"partition", "cursors", "q", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := openManyPartitions(t)
			q := topic{StoredLog: l.StoredLog}
			push := func(first, last string) {
				l.Must(l.Push(t.Context(), []queentype.Message{enginetest.Msg("q", "a", first, first)})[0].Err)
				l.Must(l.Push(t.Context(), []queentype.Message{enginetest.Msg(c.lastQueue, "b", last, last)})[0].Err)
			}
			push("a", "b")
			for _, q.name = range []string{"q", c.lastQueue} {
				q.merge(queentype.OptionsPatch{Namespace: new("n")})
			}
			r := queentype.PopRequest{Namespace: "n", Group: "g", Order: c.order, Batch: 9, Partitions: 9, AutoAck: true}
			q.popWith(r, "a1 b1")
			q.popWith(r, "")
			push("c", "d")
			unlock := lockLast(l.StoredLog, c.table)
			var other sync.WaitGroup
			popLast := func() {
				q.popWith(queentype.PopRequest{Queue: c.lastQueue, Partition: "b", Group: "g", Wait: time.Minute}, "d1")
			}
			if c.otherWaits {
				other.Go(popLast)
				l.UntilBlocked(t)
			}
			q.popWith(r, "c1")
			unlock()
			if !c.otherWaits {
				popLast()
			}
			other.Wait()
		})
	}
}

func TestShareFetchWithRecordsSkipsALockedPartition(t *testing.T) {
	t.Parallel()
	q := newTopic(openManyPartitions(t).StoredLog, nil, "t")
	r := q.request("m", 10)
	r.Partitions = append(r.Partitions, q.at(1))
	q.push("0", "a")
	q.push("1", "bc")
	q.send(r)
	q.push("0", "d")
	q.push("1", "e")
	unlock := lockLast(q.StoredLog, "share_partitions")
	other, fetched := q.request("n", 10), make(chan string, 1)
	other.Partitions[0] = q.at(1)
	go func() { fetched <- q.send(other) }()
	q.UntilBlocked(t)
	q.Want(q.send(r), "1-1x1 b1")
	unlock()
	q.Want(<-fetched, "2-2x1 b2")
}
