package consume_test

import (
	"fmt"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
)

func TestJobsOfAQueueWithManyPartitions(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"list and pause": func(q jobs) {
		ctx := q.T.Context()
		q.name += "-orders"
		q.merge(queen.OptionsPatch{RetryDelayMs: new(hourMs)})
		pushOrders := func(from, to int) {
			var msgs []queen.Message
			for i := from; i < to; i++ {
				msgs = append(msgs, enginetest.Msg(q.name, fmt.Sprint("order-", i), fmt.Sprint(i), "v"))
			}
			q.Must(q.Push(ctx, msgs)[0].Err)
		}
		popOrder := func(i int) queen.Popped {
			r := q.popRequest(1)
			r.Partition = fmt.Sprint("order-", i)
			return q.popWith(r, "v1")
		}
		// blocksRead is the work of a list, as PostgreSQL counts it.
		blocksRead := func() (blocks int) {
			for range 2 { // the first call also plans
				plan := enginetest.Query[[]struct {
					Plan struct {
						Blocks int `json:"Shared Hit Blocks"`
					}
				}](q.T, q.DB, fmt.Sprintf(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT FROM queues q,
					started_partitions_1(q.id, '%s', 0) u(id), started_jobs_1(u.id, '%[1]s', 'retrying', 0, 100) WHERE q.name = '%[1]s'`, q.name))
				blocks = plan[0].Plan.Blocks
			}
			return blocks
		}
		pushOrders(0, 300)
		popOrder(7)
		failed := popOrder(280)
		q.Must(q.Ack(ctx, []queen.Ack{{TransactionID: []byte("280"), PartitionID: failed.PartitionID, LeaseID: failed.LeaseID, Group: q.name, Status: queen.AckFailed}})[0].Err)
		before := blocksRead()
		pushOrders(300, 3000)
		q.Want([]any{q.listed(queen.JobRunning), q.listed(queen.JobRetrying)}, "[7:running:1/0 280:retrying:1/1:in 1h]")
		if after := blocksRead(); after > before+1000 {
			q.T.Errorf("a list read %d blocks, and %d with ten times the backlog", before, after)
		}

		q.pause(true)
		q.pop(9, "")
		q.elsewhere().pop(9, "")
		q.Want(q.cancel("2999"), "waiting>finished")
		q.merge(queen.OptionsPatch{MaxLeased: new(3)})
		q.elsewhere().pause(false)
		wide := q.popRequest(100)
		wide.Partitions = 100
		q.popWith(wide, "v1 v1")
		q.elsewhere().popWith(wide, "")
	}})
}
