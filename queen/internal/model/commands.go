package model

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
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

// Command returns a command line of queen.
func Command(name string, args, flags []string) string {
	words := slices.Concat(args, flags)
	if slices.ContainsFunc(args, looksLikeFlag) {
		words = slices.Concat(flags, []string{"--"}, args)
	}
	for i, word := range words {
		words[i] = shellWord(word)
	}
	return "queen " + name + " " + strings.Join(words, " ")
}

// Flag returns a flag and its value as arguments of Command.
func Flag(name, value string) []string {
	if looksLikeFlag(value) {
		return []string{"--" + name + "=" + value}
	}
	return []string{"--" + name, value}
}

func looksLikeFlag(word string) bool { return strings.HasPrefix(word, "-") }

// plainWord matches a word that needs no quotes. zsh expands a leading equals sign.
var plainWord = regexp.MustCompile(`^[\w.,:/+-][\w.,:/+=-]*$`)

// shellWord quotes a word for a shell. The result is printable, so a terminal shows it unchanged. It
// has no consecutive spaces, which a web page would show as one.
func shellWord(word string) string {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	switch {
	case plainWord.MatchString(word):
		return word
	case !strings.ContainsFunc(word, unprintable) && !strings.Contains(word, "  "):
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for _, c := range []byte(word) {
		if c <= ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
