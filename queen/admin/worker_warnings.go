package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen"
	"queenmq/queen/internal/model"
)

// workerWarningGroupsMax limits the groups that a warning names.
const workerWarningGroupsMax = 10

// ExplainWorkerWarning says why a job queue needs attention, and how to fix that. The fix ends with a shell command.
func ExplainWorkerWarning(w *queen.WorkerWarning) (problem, fix string) {
	if w.Reason == "late" {
		return fmt.Sprintf("the workers of job queue %q%s started after its oldest jobs and have not run them, so it keeps these and the later jobs of their partitions",
				w.Queue, groupList(w.Groups)),
			"start the intended workers and name them in workerGroups, or drop the old jobs with queen queue purge --before. To make a group run all stored jobs, run: " +
				"queen group seek GROUP QUEUE --to-start"
	}
	return fmt.Sprintf("job queue %q has no workerGroups, so Queen has to guess which groups run its jobs%s, and can delete a job that only another group has read",
			w.Queue, groupList(w.Groups)),
		"name the workers in workerGroups, and other groups that need every job in retentionGroups. With their names for GROUP, run: " +
			model.SetOptionsCommand(w.Queue, "workerGroups=GROUP")
}

// WorkerWarnings returns texts for the user about the workers of a job queue, or of all queues if q is zero. p is nil, or
// the patch whose result is q. The texts name only the queues and groups that the caller may see.
func (c Caller) WorkerWarnings(ctx context.Context, q *queen.Queue, p *queen.OptionsPatch) (warnings []string) {
	if p != nil && (p.WorkerGroups != nil || p.DeleteCompleted != nil) {
		warnings = c.unawaitedWarning(ctx, q)
	}
	if p != nil && p.Validate { // the stored options are not those of q
		return warnings
	}
	found, _ := c.engine.WorkerWarnings(ctx, q.ID) // a response or a page does without them
	for _, w := range found {
		if !c.Can(DescribeQueueConfigs, w.Queue, "") {
			continue
		}
		w.Groups = slices.DeleteFunc(w.Groups, func(group string) bool { return !c.Can(DescribeLag, w.Queue, group) })
		problem, fix := ExplainWorkerWarning(&w)
		warnings = append(warnings, problem+". To fix that, "+fix)
	}
	return warnings
}

// unawaitedWarning names the readers for which deleteCompleted does not wait, because the queue has workerGroups.
func (c Caller) unawaitedWarning(ctx context.Context, q *queen.Queue) []string {
	o := &q.Options
	if len(o.WorkerGroups) == 0 || !o.DeleteCompleted {
		return nil
	}
	count, err := c.CountQueue(ctx, q.Name)
	if err != nil {
		return nil
	}
	var others []string
	for _, g := range count.Groups {
		if !slices.Contains(o.WorkerGroups, g.Group) && !slices.Contains(o.RetentionGroups, g.Group) {
			others = append(others, g.Group)
		}
	}
	if others == nil {
		return nil
	}
	return []string{fmt.Sprintf("with workerGroups, deleteCompleted does not wait for the other groups of %q%s. If they need every job, add them to retentionGroups",
		q.Name, groupList(others))}
}

// groupList returns the first groups in parentheses after a space, or nothing if there are none.
func groupList(groups []string) string {
	if len(groups) == 0 {
		return ""
	}
	var names []string
	for _, group := range groups[:min(len(groups), workerWarningGroupsMax)] {
		names = append(names, strconv.Quote(model.GroupName(group)))
	}
	if more := len(groups) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	return " (" + strings.Join(names, ", ") + ")"
}
