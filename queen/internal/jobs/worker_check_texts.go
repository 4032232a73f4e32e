package jobs

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// groupsShown limits the groups that a warning names.
const groupsShown = 10

// ExplainWorkerWarning says why a queue needs attention, and how to fix that. The fix ends with a shell command.
func ExplainWorkerWarning(w *store.WorkerWarning) (problem, fix string) {
	if w.Reason == reasonLate {
		return fmt.Sprintf("the workers of queue %q%s started after its oldest jobs and may not have run them, so it keeps these and the later jobs of their partitions",
				w.Queue, groupList(w.Groups)),
			"drop the old jobs with queen queue purge --before. To make a group run all stored jobs instead, run: queen group seek GROUP QUEUE --to-start"
	}
	problem = fmt.Sprintf("queue %q keeps finished jobs, because its workers are the default group, and only named groups%s read it", w.Queue, groupList(w.Groups))
	unfit := func(group string) bool { return queentype.ValidateWorkerGroup(group) != nil }
	if len(w.Groups) == 0 || len(w.Groups) > groupsShown || slices.ContainsFunc(w.Groups, unfit) {
		return problem, "start the default group's workers. If other groups run the jobs, then with their names for GROUP, run: " +
			queentype.SetOptionsCommand(w.Queue, "workerGroups=GROUP")
	}
	return problem, "start the default group's workers. If these groups are the workers, and what they have finished may be deleted, run: " +
		queentype.SetOptionsCommand(w.Queue, "workerGroups="+strings.Join(w.Groups, ","))
}

// describe returns a warning as one text. It names no group unless the user sees all of them, so that its command leaves none out.
func describe(w store.WorkerWarning, sees func(queue, group string) bool) string {
	if slices.ContainsFunc(w.Groups, func(group string) bool { return !sees(w.Queue, group) }) {
		w.Groups = nil
	}
	problem, fix := ExplainWorkerWarning(&w)
	return problem + ". To fix that, " + fix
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
		names = append(names, strconv.Quote(queentype.GroupName(group)))
	}
	if more := len(groups) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	return " (" + strings.Join(names, ", ") + ")"
}
