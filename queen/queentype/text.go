package queentype

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"queenmq/queen/internal/shell"
)

// This file builds the CLI commands that warnings and errors advise. A user can paste them into a
// shell, whatever the names in them.

// DefaultGroupName is the name of the default group in the HTTP API, the console and the CLI.
const DefaultGroupName = "__QUEUE_MODE__"

// GroupName returns the name by which users know a group. An empty group is the default group.
func GroupName(group string) string { return cmp.Or(group, DefaultGroupName) }

// DeleteGroupCommand returns the command that deletes a group from one queue. Never advise a deletion
// without the queue: the group would run the finished messages of its other queues again.
func DeleteGroupCommand(group, queue string) string {
	return Command("group delete", []string{GroupName(group)}, slices.Concat(Flag("queue", queue), []string{"--yes"}))
}

// ResumeGroupCommand returns the command that resumes a group in a queue.
func ResumeGroupCommand(group, queue string) string {
	return Command("group resume", []string{GroupName(group), queue}, nil)
}

// SetOptionsCommand returns the command that sets queue options, given as NAME=VALUE.
func SetOptionsCommand(queue string, options ...string) string {
	return Command("queue set", append([]string{queue}, options...), nil)
}

// SetConfigsCommand returns the command that sets topic configs, given as NAME=VALUE.
func SetConfigsCommand(topic string, configs ...string) string {
	var flags []string
	for _, config := range configs {
		flags = append(flags, Flag("set", config)...)
	}
	return Command("topic alter-config", []string{topic}, flags)
}

// Command is [shell.Command].
func Command(name string, args, flags []string) string { return shell.Command(name, args, flags) }

// Flag is [shell.Flag].
func Flag(name, value string) []string { return shell.Flag(name, value) }

// ExactUnit is a unit of FormatExact.
type ExactUnit struct {
	Size   int64
	Suffix string
}

// MillisecondUnits are the units of a duration that is counted in milliseconds.
var MillisecondUnits = []ExactUnit{{86_400_000, "d"}, {3_600_000, "h"}, {60_000, "m"}, {1000, "s"}, {1, "ms"}}

// FormatExact uses the first unit that divides n, so that the text parses back to n.
func FormatExact(n int64, units []ExactUnit) string {
	for _, u := range units {
		if n > 0 && n%u.Size == 0 {
			return fmt.Sprint(n/u.Size, u.Suffix)
		}
	}
	return strconv.FormatInt(n, 10)
}
