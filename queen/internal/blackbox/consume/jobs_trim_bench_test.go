//go:build long

package consume_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// BenchmarkStuckJobs pushes and completes a million jobs of 1 kB, and then the same with 100 that wait for a retry. It reports the
// rates, and the space that the tables take once retention has caught up, without their free space.
func BenchmarkStuckJobs(b *testing.B) {
	for b.Loop() {
		rate, space := runStuckJobs(b, 0)
		stuckRate, stuckSpace := runStuckJobs(b, 100)
		b.ReportMetric(rate, "jobs/s")
		b.ReportMetric(space/1e6, "MB")
		b.ReportMetric(stuckRate/rate, "rate-ratio")
		b.ReportMetric(stuckSpace/space, "space-ratio")
	}
}

func runStuckJobs(b *testing.B, stuck int64) (rate, space float64) {
	const jobs, batch, clients = 1_000_000, 200, 4
	must := func(err error) {
		if err != nil {
			b.Error(err)
		}
	}
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	db := storetest.Isolated(b)
	e, pool := enginetest.Open(b, db), storetest.Pool(b, db)
	e.StartTasks(e.Background.Names()...)
	must(enginetest.ErrorOf(e.Configure(ctx, "q", queentype.OptionsPatch{Merge: true, Order: new(queentype.OrderNone), DeleteCompleted: new(true), RetryDelayMs: new(hourMs)})))
	var pushed, acked atomic.Int64
	var running sync.WaitGroup
	began := time.Now()
	for range clients {
		running.Go(func() {
			for end := pushed.Add(batch); end <= jobs && !b.Failed(); end = pushed.Add(batch) {
				msgs := make([]queentype.Message, batch)
				for i := range msgs {
					msgs[i] = queentype.Message{Queue: "q", ID: fmt.Append(nil, end-int64(i)), Value: make([]byte, 1000)}
					_, _ = rand.Read(msgs[i].Value)
				}
				must(e.Push(ctx, msgs)[0].Err)
			}
		})
		running.Go(func() {
			for acked.Load() < jobs && !b.Failed() {
				got, err := e.Pop(ctx, queentype.PopRequest{Queue: "q", Batch: batch, Wait: 100 * time.Millisecond})
				must(err)
				for _, p := range got {
					acks := make([]queentype.Ack, len(p.Messages))
					for i, m := range p.Messages {
						acks[i] = queentype.Ack{TransactionID: m.TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Status: queentype.AckCompleted}
						if stuck > 0 && m.Offset%(jobs/stuck) == 0 {
							acks[i].Status = queentype.AckFailed
						}
					}
					must(e.Ack(ctx, acks)[0].Err)
					acked.Add(int64(len(acks)))
				}
			}
		})
	}
	running.Wait()
	rate = jobs / time.Since(began).Seconds()

	var records int64
	poll.Until(b, "the completed jobs are deleted", func() bool {
		must(pool.QueryRow(ctx, "SELECT COALESCE(sum(records), 0) FROM log_segments").Scan(&records))
		return records <= stuck+1
	})
	b.Logf("%d stuck jobs: all others were deleted after %.0f s more", stuck, time.Since(began).Seconds()-jobs/rate)
	must(e.Close(ctx))
	must(enginetest.ErrorOf(pool.Exec(ctx, "VACUUM FULL")))
	must(pool.QueryRow(ctx, "SELECT sum(pg_total_relation_size(oid)) FROM pg_class WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r'").Scan(&space))
	return rate, space
}
