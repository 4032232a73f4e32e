// Package sqlfunc gives Queen's internal SQL functions the names that they have in PostgreSQL.
//
// The source uses plain names, such as append. Every installed name has the same suffix, as in
// append_5f3a09c1, which is a checksum of all sources. Any edit therefore yields a new set of
// functions, and brokers of different builds share a database without calling each other's code.
package sqlfunc

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
)

// Set is the functions of one build.
type Set struct {
	sources map[string]string // by plain name
	suffix  string
}

// New returns the set with the given CREATE FUNCTION statements, by plain name.
func New(sources map[string]string) Set {
	// Every command of the binary computes this, so it must be fast. The installer also compares
	// each function's SHA-256, and refuses a collision.
	var sum uint32
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		sum = crc32.Update(sum, crc32.IEEETable, []byte(sources[name]))
	}
	return Set{sources, fmt.Sprintf("_%08x", sum)}
}

// FromNames returns the set that has the given installed names. It has no definitions.
func FromNames(installed []string) Set {
	s := Set{sources: map[string]string{}}
	for _, name := range installed {
		at := strings.LastIndexByte(name, '_')
		s.sources[name[:at]], s.suffix = "", name[at:]
	}
	return s
}

// Name returns the installed name of a function.
func (s Set) Name(plain string) string { return plain + s.suffix }

// Names returns all installed names, sorted.
func (s Set) Names() (names []string) {
	for plain := range s.sources {
		names = append(names, s.Name(plain))
	}
	slices.Sort(names)
	return names
}

// Resolve adds the suffix to the calls in a statement. A call is a function's plain name, directly
// followed by an opening parenthesis. Comments and strings are not treated specially.
func (s Set) Resolve(sql string) string {
	resolved, _ := s.resolve(sql, "")
	return resolved
}

// resolve is Resolve for the source of the function self, which may also qualify its parameters with
// its own name. It returns the functions that the text names.
func (s Set) resolve(sql, self string) (resolved string, named []string) {
	var out strings.Builder
	copied, wordStart := 0, 0
	for i := range len(sql) {
		c := sql[i]
		if inIdentifier(c) {
			continue
		}
		word := sql[wordStart:i]
		wordStart = i + 1
		if c != '(' && (c != '.' || word != self) {
			continue
		}
		if _, ok := s.sources[word]; ok {
			out.WriteString(sql[copied:i])
			out.WriteString(s.suffix)
			copied, named = i, append(named, word)
		}
	}
	return out.String() + sql[copied:], named
}

func inIdentifier(c byte) bool {
	return c >= 'a' && c <= 'z' || c == '_' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c >= 0x80
}

// Definition is a function as it is installed.
type Definition struct{ Name, Text string }

// Definitions returns the functions in an order in which PostgreSQL accepts them. It checks the calls
// of a LANGUAGE sql function when that is created, so such a function follows those that it calls.
func (s Set) Definitions() (all []Definition) {
	seen := map[string]bool{}
	var add func(names []string)
	add = func(names []string) {
		for _, name := range names {
			if seen[name] {
				continue
			}
			seen[name] = true
			text, called := s.resolve(s.sources[name], name)
			if strings.Contains(text, "\nLANGUAGE sql") {
				add(called)
			}
			all = append(all, Definition{s.Name(name), alignLines(text)})
		}
	}
	add(slices.Sorted(maps.Keys(s.sources)))
	return all
}

// alignLines starts the body with one blank line for each line above it. PostgreSQL counts lines from
// the start of the body, so the line in an error is then the line in the file.
func alignLines(text string) string {
	const open = "\nAS $$"
	head, body, ok := strings.Cut(text, open)
	if !ok {
		return text
	}
	return head + open + strings.Repeat("\n", strings.Count(head+open, "\n")) + body
}
