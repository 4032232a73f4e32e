//go:build release

package write_test

import (
	"fmt"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// lookupStatements are all that a lookup of a job may run.
var lookupStatements = []string{
	"job_group", "job_states", "job_positions", "job_outcome", "jobs_started", "jobs_unindexed", "jobs_waiting", "result_at", "results_of_id", "timer_by_id", "id_rejected",
}

func TestLookingUpAJobReadsNoOtherJobOrTimer(t *testing.T) {
	t.Parallel()
	const others = 500
	server := storetest.NewServer(t, append(explainSettings, "autovacuum=off")...)
	c := newTraffic(t, server)
	orders := []string{queentype.OrderNone, queentype.OrderPartition}
	for _, queue := range orders {
		c.configure(queue, jobQueue(queue))
		batch := make([]queentype.Message, others+1)
		for i := range batch {
			batch[i] = enginetest.Msg(queue, "p", fmt.Sprint(i), "1")
		}
		c.e.Push(t.Context(), batch)
		enginetest.AckAll(t, c.e, enginetest.PopBatch(t, c.e, queentype.PopRequest{Queue: queue}), queentype.AckCompleted)
		enginetest.AckAll(t, c.e, enginetest.PopBatch(t, c.e, queentype.PopRequest{Queue: queue, Batch: others}), queentype.AckFailed)
		c.exec(`SELECT schedule($1, n, '1', now() + interval '1 day', 'timer-' || n) FROM generate_series(1, $2::integer) n`, queue, others)
	}
	c.exec(`ALTER SYSTEM SET auto_explain.log_min_duration = 0`)
	c.exec(`SELECT pg_reload_conf()`)
	var logged map[string][]executedQuery
	for len(logged["result_at"]) < 2*len(orders) { // until the setting has reached the sessions
		for _, queue := range orders {
			job, err := c.e.Job(t.Context(), queentype.JobRef{Queue: queue, ID: []byte("0")})
			if err != nil || job.Outcome != "completed" {
				t.Fatalf("got %+v, %v; want a completed job", job, err)
			}
			wantErr(t, enginetest.ErrorOf(c.e.Job(t.Context(), queentype.JobRef{Queue: queue, ID: []byte("unknown")})), queentype.ErrUnresolvable)
			wantErr(t, enginetest.ErrorOf(c.e.Job(t.Context(), queentype.JobRef{Queue: queue, ID: []byte("timer-499")})), queentype.ErrStillTimer)
		}
		logged = loggedQueries(t, server)
	}
	faults := map[string]bool{}
	for _, name := range lookupStatements {
		for _, q := range logged[name] {
			for _, scan := range q.Plan.scans() {
				if fault := c.scanFault(scan); fault != "" && !faults[name+fault] {
					faults[name+fault] = true
					t.Errorf("%s %s: %s", name, fault, q)
				}
			}
		}
	}
}
