//go:build long

package consume_test

import (
	"fmt"
	"math"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestJobsOfAQueueWithManyPartitions(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"list and pause": func(q jobs) {
		ctx := q.T.Context()
		q.name += "-orders"
		q.merge(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
		pushOrders := func(from, to int) {
			var msgs []queentype.Message
			for i := from; i < to; i++ {
				msgs = append(msgs, enginetest.Msg(q.name, fmt.Sprint("order-", i), fmt.Sprint(i), "v"))
			}
			q.Must(q.Push(ctx, msgs)[0].Err)
		}
		popOrder := func(i int) queentype.Popped {
			r := q.popRequest(1)
			r.Partition = fmt.Sprint("order-", i)
			return q.popWith(r, "v1")
		}
		// blocksRead is the work of a list, as PostgreSQL counts it. A connection's first call also plans,
		// and so does one after another test has changed the catalog.
		blocksRead := func() int {
			conn, err := q.Pool.Acquire(ctx)
			q.Must(err)
			defer conn.Release()
			least := math.MaxInt
			for range 10 {
				var plan []struct {
					Plan struct {
						Hit  int `json:"Shared Hit Blocks"`
						Read int `json:"Shared Read Blocks"`
					}
				}
				q.Must(conn.QueryRow(ctx, fmt.Sprintf(storetest.SQL(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT FROM queues q,
					started_partitions(q.id, '%s', 0) u(id), started_jobs(u.id, '%[1]s', 'retrying', 0, 100) WHERE q.name = '%[1]s'`), q.name)).Scan(&plan))
				least = min(least, plan[0].Plan.Hit+plan[0].Plan.Read)
			}
			return least
		}
		pushOrders(0, 300)
		popOrder(7)
		failed := popOrder(280)
		q.Must(q.Ack(ctx, []queentype.Ack{{TransactionID: []byte("280"), PartitionID: failed.PartitionID, LeaseID: failed.LeaseID, Group: q.name, Status: queentype.AckFailed}})[0].Err)
		before := blocksRead()
		pushOrders(300, 3000)
		q.Want([]any{q.listed(queentype.JobRunning), q.listed(queentype.JobRetrying)}, "[7:running:1/0 280:retrying:1/1:in 1h]")
		if after := blocksRead(); after > before+1000 {
			q.T.Errorf("a list read %d blocks, and %d with ten times the backlog", before, after)
		}

		q.pause(true)
		q.pop(9, "")
		q.elsewhere().pop(9, "")
		q.Want(q.cancel("2999"), "waiting>finished")
		q.merge(queentype.OptionsPatch{MaxLeased: new(3)})
		q.elsewhere().pause(false)
		wide := q.popRequest(100)
		wide.Partitions = 100
		q.popWith(wide, "v1 v1")
		q.elsewhere().popWith(wide, "")
	}})
}
