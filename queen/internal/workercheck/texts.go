package workercheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// groupsShown limits the groups that a warning names.
const groupsShown = 10

// Explain says why a queue needs attention, and how to fix that. The fix ends with a shell command.
func Explain(w *store.WorkerWarning) (problem, fix string) {
	if w.Reason == "late" {
		return fmt.Sprintf("the workers of queue %q%s started after its oldest jobs and have not run them, so it keeps these and the later jobs of their partitions",
				w.Queue, groupList(w.Groups)),
			"start the intended workers and name them in workerGroups, or drop the old jobs with queen queue purge --before. To make a group run all stored jobs, run: " +
				"queen group seek GROUP QUEUE --to-start"
	}
	return fmt.Sprintf("job queue %q has no workerGroups, so Queen has to guess which groups run its jobs%s, and can delete a job that only another group has read",
			w.Queue, groupList(w.Groups)),
		"name the workers in workerGroups, and other groups that need every job in retentionGroups. With their names for GROUP, run: " +
			model.SetOptionsCommand(w.Queue, "workerGroups=GROUP")
}

// ChangeWarnings names the groups for which deletion has stopped waiting, now that the options of q have replaced before.
// count returns the groups of a queue that the user sees.
func ChangeWarnings(ctx context.Context, before *queentype.QueueOptions, q *queentype.Queue, count func(context.Context, string) (*queentype.Count, error)) (texts []string) {
	o := &q.Options
	if !o.DeleteCompleted && len(o.RetentionGroups) == 0 || slices.Equal(before.WorkerGroups, o.WorkerGroups) && before.DeleteCompleted == o.DeleteCompleted {
		return nil
	}
	unnamed := func(group string) bool {
		return !slices.Contains(o.WorkerGroups, group) && !slices.Contains(o.RetentionGroups, group)
	}
	removed := filter(before.WorkerGroups, unnamed)
	if len(removed) > 0 {
		texts = append(texts, fmt.Sprintf("%q can now delete jobs that its former workers%s have not run. If they need every job, keep them in workerGroups",
			q.Name, groupList(removed)))
	}
	if len(o.WorkerGroups) == 0 || !o.DeleteCompleted {
		return texts
	}
	readers, err := count(ctx, q.Name)
	if err != nil {
		return texts
	}
	var others []string
	for _, g := range readers.Groups {
		if unnamed(g.Group) && !slices.Contains(removed, g.Group) {
			others = append(others, g.Group)
		}
	}
	if others == nil {
		return texts
	}
	return append(texts, fmt.Sprintf("with workerGroups, deleteCompleted does not wait for the other groups of %q%s. If they need every job, add them to retentionGroups",
		q.Name, groupList(others)))
}

func filter(groups []string, keep func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return !keep(group) })
}

// groupList returns the first groups in parentheses after a space, or nothing if there are none.
func groupList(groups []string) string {
	if len(groups) == 0 {
		return ""
	}
	var names []string
	for _, group := range groups[:min(len(groups), groupsShown)] {
		names = append(names, strconv.Quote(model.GroupName(group)))
	}
	if more := len(groups) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	return " (" + strings.Join(names, ", ") + ")"
}
