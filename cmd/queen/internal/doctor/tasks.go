package doctor

import (
	"context"
	"fmt"
	"time"
)

// checkTasks shows the background tasks that live brokers report as failing.
func checkTasks(_ context.Context, f *facts, r *report) {
	if len(f.db.Brokers) == 0 {
		r.skip("needs a running broker")
		return
	}
	if err := f.db.FailingTasksErr; err != nil {
		r.warn("cannot read the brokers' reports: "+err.Error(), "check the metric queen_task_failures_total")
	}
	for _, t := range f.db.FailingTasks {
		problem := fmt.Sprintf("task %s of broker %d has not succeeded for %s", t.Name, t.Broker, t.For.Truncate(time.Second))
		if t.LastError == "" {
			r.warn(problem, "unless it has a large backlog or waits for the object store, look for a session that blocks it in pg_stat_activity, or restart the broker")
		} else {
			r.warn(problem+"; last error: "+t.LastError, "remove the cause of the error; the broker keeps retrying")
		}
	}
	r.otherwiseOK("no broker reports a failing task")
}
