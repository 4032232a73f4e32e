package admin

import (
	"queenmq/queen"
	"queenmq/queen/internal/workercheck"
)

// ExplainWorkerWarning says why a queue needs attention, and how to fix that. The fix ends with a shell command.
func ExplainWorkerWarning(w *queen.WorkerWarning) (problem, fix string) {
	return workercheck.Explain(w)
}
