package jobs

import (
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
	const unless = "start the default group's workers. Only if it will never have any, so that jobs may be deleted without it, "
	unfit := func(group string) bool { return queentype.ValidateWorkerGroup(group) != nil }
	if len(w.Groups) == 0 || len(w.Groups) > groupsShown || slices.ContainsFunc(w.Groups, unfit) {
		return problem, unless + "with the workers' names for GROUP, run: " +
			queentype.SetOptionsCommand(w.Queue, "workerGroups=GROUP")
	}
	return problem, unless + "run: " +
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
