package admin

import (
	"queenmq/queen/internal/jobs"
	"queenmq/store"
)

// ExplainWorkerWarning says why a queue needs attention, and how to fix that. The fix ends with a shell command.
func ExplainWorkerWarning(w *store.WorkerWarning) (problem, fix string) {
	return jobs.ExplainWorkerWarning(w)
}
