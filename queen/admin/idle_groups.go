package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/jobs"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ExplainIdleGroup says how an idle group holds deletion back, and how to fix that. The text of fix
// introduces the shell command, which may name the queue's other retention groups.
//
// all holds the idle groups that are reported together. Their commands can run in any order.
func ExplainIdleGroup(g *store.IdleGroup, all []store.IdleGroup) (problem, fix, command string) {
	name := strconv.Quote(queentype.GroupName(g.Group))
	if g.Group == "" {
		name += " (the default group)"
	}
	idle := strings.TrimSuffix(g.Idle.Truncate(time.Minute).String(), "0s")
	kept := fmt.Sprintf("keeps %d messages that another group has finished", g.Kept)
	if g.Kept == 1 {
		kept = "keeps 1 message that another group has finished"
	}
	// Deleting a group of workers would not help.
	fix, command = "start its workers. If other groups run the jobs, then with their names for GROUP, run:", queentype.SetOptionsCommand(g.Queue, "workerGroups=GROUP")
	if slices.Contains(g.WorkerGroups, g.Group) {
		state := "does not read it"
		if g.Reads {
			state = "has not read it for " + idle
		}
		return fmt.Sprintf("workerGroups of queue %q names %s, which %s, and so %s", g.Queue, name, state, kept), fix, command
	}
	if g.Reads && g.Group == "" && len(g.WorkerGroups) == 0 {
		return fmt.Sprintf("the workers of queue %q are the default group, which has not read it for %s, and so %s", g.Queue, idle, kept), fix, command
	}
	if g.Reads {
		problem = fmt.Sprintf("group %s has not read queue %q for %s, and so %s", name, g.Queue, idle, kept)
		fix = "start its consumers."
	} else {
		problem = fmt.Sprintf("retentionGroups of queue %q names %s, which does not read it, and so %s", g.Queue, name, kept)
		fix = "correct the name or start that group."
	}
	others := listedWith(g, all)
	if len(others) == 0 {
		return problem, fix + " If the group is not needed, run:", releaseCommands(g, nil)
	}
	var names []string
	for _, other := range others {
		names = append(names, strconv.Quote(queentype.GroupName(other.Group)))
	}
	fix += fmt.Sprintf(" The command also removes %s from retentionGroups. If none of these idle groups is needed, run:", strings.Join(names, ", "))
	return problem, fix, releaseCommands(g, others)
}

// listedWith returns the other idle groups in the queue's retentionGroups, if that option names g.
func listedWith(g *store.IdleGroup, all []store.IdleGroup) (others []store.IdleGroup) {
	if !slices.Contains(g.RetentionGroups, g.Group) {
		return nil
	}
	for _, other := range all {
		if other.Queue == g.Queue && other.Group != g.Group && slices.Contains(g.RetentionGroups, other.Group) {
			others = append(others, other)
		}
	}
	return others
}

// releaseCommands returns the commands after which retention no longer waits for the group. A command
// replaces all of retentionGroups, so it leaves out the others too, or it would undo their commands.
func releaseCommands(g *store.IdleGroup, others []store.IdleGroup) string {
	var commands []string
	waitsForReaders := g.DeleteCompleted
	if slices.Contains(g.RetentionGroups, g.Group) {
		remaining, allRead := slices.Clone(g.RetentionGroups), true
		for _, idle := range append([]store.IdleGroup{*g}, others...) {
			remaining = slices.DeleteFunc(remaining, func(name string) bool { return name == idle.Group })
			allRead = allRead && idle.Reads
		}
		options := []string{catalog.RetentionGroupsAssignment(remaining)}
		// An empty list would delete nothing. A mistyped name stands for a reader that must keep its messages.
		if !waitsForReaders && (len(remaining) == 0 || !allRead) {
			options, waitsForReaders = append(options, "deleteCompleted=true"), true
		}
		commands = append(commands, queentype.SetOptionsCommand(g.Queue, options...))
	}
	if g.Reads && (g.AllReaders || waitsForReaders && len(g.WorkerGroups) == 0 || commands == nil) {
		commands = append(commands, queentype.DeleteGroupCommand(g.Group, g.Queue))
	}
	return strings.Join(commands, " && ")
}

// ExplainWorkerWarning says why a queue needs attention, and how to fix that. The fix ends with a shell command.
func ExplainWorkerWarning(w *store.WorkerWarning) (problem, fix string) {
	return jobs.ExplainWorkerWarning(w)
}
