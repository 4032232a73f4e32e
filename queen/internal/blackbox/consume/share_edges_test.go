//go:build long

package consume_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

func TestAckElsewhereAfterTheMessageWasTrimmed(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"ids kept": func(q jobs) {
		q.push("0", "abcd")
		p := q.pop(4, "a1 b1 c1 d1")
		q.Exec(`UPDATE log_partitions SET start_offset = 3 WHERE id = $1`, p.PartitionID)
		q.Exec(`DELETE FROM log_segments WHERE partition_id = $1 AND end_offset < 3`, p.PartitionID)
		q.Must(q.elsewhere().settle(p, "a", queentype.AckCompleted))

		// A repeated ack must not take the place of another trimmed message.
		repeated := []queentype.Operation{{Ack: ackOf(p, 'a', queentype.AckCompleted)}, enginetest.PushOp(enginetest.Msg(q.name, "0", "", "result"))}
		q.Want(enginetest.Transact(q.T, q.other, queentype.Transaction{Operations: repeated}).Reason, "ack_rejected")
		if !q.ordered {
			q.Must(q.elsewhere().settle(p, "a", queentype.AckCompleted))
			q.Want(q.Count("share_ranges WHERE first_offset = 1 AND last_offset = 3 AND group_name = '"+q.name+"'"), 1)
		}
		q.Must(q.elsewhere().settle(p, "cb", queentype.AckCompleted))
		q.wantErr(q.elsewhere().settle(p, "x", queentype.AckCompleted), queentype.ErrUnresolvable)
		q.Must(q.elsewhere().settle(p, "d", queentype.AckCompleted))
		q.Want([]any{q.rows("share_ranges"), q.lag()[2]}, "[0 0]")
	}})
}

func TestNewGroupStartsAtTheLastStableOffset(t *testing.T) {
	t.Parallel()
	start := func(ordered bool) func(topic) {
		return func(q topic) {
			q.push("0", "a")
			end := q.begin("t")
			q.Exec(`UPDATE log_segments SET created_at = created_at - interval '1 hour'; UPDATE log_txns SET created_at = created_at - interval '1 hour'`)
			r := q.popRequest(10)
			r.FromEnd, r.Ordered = true, &ordered
			q.popWith(r, "")
			q.push("0", "b")
			end(true)
			q.elsewhere().popWith(r, "b1 t1")
		}
	}
	runCases(t, map[string]func(topic){"ordered": start(true), "unordered": start(false)})
}

func TestConsumersTakeTurnsAtTheLockLimit(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){"four consumers": func(q topic) {
		const total = 4000
		q.set("share.partition.max.record.locks", "100")
		q.Want(q.fetch("first", 1), "")
		q.produce(slices.Repeat([]int{100}, total/100)...)
		ctx, stop := context.WithTimeout(q.T.Context(), time.Minute)
		defer stop()
		var wg sync.WaitGroup
		var received atomic.Int64
		var shares [4]int64
		for i := range shares {
			wg.Go(func() {
				r := q.request(fmt.Sprint(i), 500)
				r.MaxWait, r.RecordLimit = 500*time.Millisecond, false
				for ctx.Err() == nil {
					got, err := q.ShareFetch(ctx, r)
					r.Acks = nil
					if err != nil {
						return
					}
					for _, a := range got.Partitions[0].Acquired {
						r.Acks = append(r.Acks, queentype.ShareAcks{Partition: q.at(0), Batches: []queentype.ShareAckBatch{acks(a.First, a.Last, queentype.ShareAccept)}})
						shares[i] += a.Last - a.First + 1
						if received.Add(a.Last-a.First+1) == total {
							stop()
						}
					}
				}
			})
		}
		wg.Wait()
		q.T.Log("records per consumer:", shares)
		if slices.Min(shares[:]) < total/8 {
			q.T.Fail()
		}
	}})
}
