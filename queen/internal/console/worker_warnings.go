package console

import (
	"strings"

	"queenmq/queen/admin"
)

const workerWarningsShown = 3

// WorkerWarnings returns the first warnings about the workers of job queues. A queue id of 0 selects all queues.
func (r *request) WorkerWarnings(queue int64) (list []advice) {
	warnings := r.console.engine.WorkerWarnings(r.ctx, queue, r.SeesSettings,
		func(queue, group string) bool { return r.caller.Can(admin.DescribeLag, queue, group) })
	for _, w := range warnings[:min(len(warnings), workerWarningsShown)] {
		list = append(list, adviceOf(strings.ToUpper(w[:1])+w[1:]))
	}
	return list
}
