package queentype

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/store"
)

// IdleAdvice says how an idle group holds deletion back. The text of Fix introduces the shell command, which may name the
// queue's other retention groups.
type IdleAdvice struct{ Problem, Fix, Command string }

// String returns the advice as one text that ends with the command.
func (a IdleAdvice) String() string { return a.Problem + ". To fix that, " + a.Fix + " " + a.Command }

// ExplainIdleGroup returns the advice for an idle group. all holds the idle groups that are reported together. Their
// commands can run in any order.
func ExplainIdleGroup(g *store.IdleGroup, all []store.IdleGroup) IdleAdvice {
	name := strconv.Quote(GroupName(g.Group))
	if g.Group == "" {
		name += " (the default group)"
	}
	idle := g.Idle.Truncate(time.Second).String()
	if g.Idle >= time.Minute {
		idle = strings.TrimSuffix(g.Idle.Truncate(time.Minute).String(), "0s")
	}
	kept := fmt.Sprintf("keeps %d messages that another group has finished", g.Kept)
	if g.Kept == 1 {
		kept = "keeps 1 message that another group has finished"
	}
	if g.Partly {
		problem := fmt.Sprintf("group %s reads only some partitions of queue %q. It has not read the others for %s, and so %s", name, g.Queue, idle, kept)
		return IdleAdvice{problem, "let its consumers read all partitions. To see where it is behind, run:", Command("group describe", []string{g.Group}, nil)}
	}
	switch {
	case slices.Contains(g.WorkerGroups, g.Group) && g.Reads:
		return workerAdvice(g, fmt.Sprintf("workerGroups of queue %q names %s, which has not read it for %s, and so %s", g.Queue, name, idle, kept))
	case slices.Contains(g.WorkerGroups, g.Group):
		return workerAdvice(g, fmt.Sprintf("workerGroups of queue %q names %s, which does not read it, and so %s", g.Queue, name, kept))
	case g.Reads && g.Group == "" && len(g.WorkerGroups) == 0:
		return workerAdvice(g, fmt.Sprintf("the workers of queue %q are the default group, which has not read it for %s, and so %s", g.Queue, idle, kept))
	case g.Reads:
		return readerAdvice(g, all, fmt.Sprintf("group %s has not read queue %q for %s, and so %s", name, g.Queue, idle, kept), "start its consumers.")
	}
	return readerAdvice(g, all, fmt.Sprintf("retentionGroups of queue %q names %s, which does not read it, and so %s", g.Queue, name, kept),
		"correct the name or start that group.")
}

// workerAdvice replaces a group of workers. Only deleting it would not help, because the queue waits for its workers even if they do not exist.
func workerAdvice(g *store.IdleGroup, problem string) IdleAdvice {
	options := []string{"workerGroups=GROUP"}
	if slices.Contains(g.RetentionGroups, g.Group) {
		options = append(options, withoutListed(g, []string{g.Group})...)
	}
	command := SetOptionsCommand(g.Queue, options...)
	if g.Reads {
		command += " && " + DeleteGroupCommand(g.Group, g.Queue)
	}
	return IdleAdvice{problem, "start its workers. If other groups run the jobs instead, then with their names for GROUP, run:", command}
}

// readerAdvice removes any other group. Its command replaces all of retentionGroups, so it leaves out the queue's other
// idle groups too, or it would undo their commands.
func readerAdvice(g *store.IdleGroup, all []store.IdleGroup, problem, start string) IdleAdvice {
	var commands, others []string
	if slices.Contains(g.RetentionGroups, g.Group) {
		removed := []string{g.Group}
		for _, other := range all {
			if other.Queue == g.Queue && other.Group != g.Group && !other.Partly && slices.Contains(g.RetentionGroups, other.Group) {
				removed, others = append(removed, other.Group), append(others, strconv.Quote(GroupName(other.Group)))
			}
		}
		commands = append(commands, SetOptionsCommand(g.Queue, withoutListed(g, removed)...))
	}
	if g.Reads {
		commands = append(commands, DeleteGroupCommand(g.Group, g.Queue))
	}
	fix := start + " If the group is not needed, run:"
	if others != nil {
		fix = fmt.Sprintf("%s The command also removes %s from retentionGroups. If none of these idle groups is needed, run:", start, strings.Join(others, ", "))
	}
	return IdleAdvice{problem, fix, strings.Join(commands, " && ")}
}

// withoutListed returns the options that take groups out of retentionGroups.
func withoutListed(g *store.IdleGroup, removed []string) []string {
	remaining := slices.DeleteFunc(slices.Clone(g.RetentionGroups), func(name string) bool { return slices.Contains(removed, name) })
	options := []string{OptionByKey("retentionGroups").Assignment(&QueueOptions{RetentionGroups: remaining})}
	if len(remaining) == 0 && !g.DeleteCompleted { // an empty list would delete nothing
		options = append(options, "deleteCompleted=true")
	}
	return options
}
