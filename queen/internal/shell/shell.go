// Package shell writes queen commands that a user can paste into a shell, whatever the names in them.
package shell

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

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
