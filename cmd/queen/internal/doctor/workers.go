package doctor

import (
	"context"
	"fmt"

	"queenmq/queen/admin"
)

// workerWarningsShown limits the warnings that the check shows.
const workerWarningsShown = 20

func checkWorkers(_ context.Context, f *facts, r *report) {
	if f.db.SchemaErr != nil {
		r.skip("needs the schema")
		return
	}
	if err := f.db.WorkerWarningsErr; err != nil {
		r.warn("cannot check the workers of job queues: "+err.Error(), "compare each job queue's workerGroups with queen group list")
		return
	}
	found := f.db.WorkerWarnings
	for i := range found[:min(len(found), workerWarningsShown)] {
		r.warn(admin.ExplainWorkerWarning(&found[i]))
	}
	if more := len(found) - workerWarningsShown; more > 0 {
		r.warn(fmt.Sprintf("further such warnings: at least %d", more), "fix the queues above, and run queen doctor again")
	}
	r.otherwiseOK("no queue keeps jobs for workers that are missing or have skipped them")
}
