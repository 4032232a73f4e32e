package console

import (
	"errors"
	"strings"

	"queenmq/queen/admin"
)

// listNeeds has the permissions that a row needs, for the pages that leave out rows without them.
var listNeeds = map[string]string{
	"/":               "A group's lag needs the describe permission on the group and on its topic.",
	"/topics":         "A topic is listed only with the describe permission on it.",
	"/topics/mirrors": "A topic or group is listed only with the describe permission on it.",
	"/groups":         "A group is listed only with the describe permission on it.",
	"/group":          "A group's offsets need the describe permission on their topic.",
	"/topic/groups":   "A group is listed only with the describe permission on it.",
	"/dead-letters":   "Dead letters need the read permission on their topic and on their group.",
	"/timers":         "A topic's timers are counted only with the describe permission on it.",
	"/transactions":   "A transaction is listed only with the describe permission on its transactional id.",
	"/schemas":        "A subject is listed only with the describe permission on its topic.",
}

// Needs says why an empty list may have rows for other users. It is empty for a superuser. It does not
// depend on the hidden rows, so it reveals nothing about them.
func (r *request) Needs() string {
	if r.caller.Exempt() {
		return ""
	}
	return listNeeds[r.Path]
}

// exactFields are the parameters in which spaces are significant, with their names in a sentence.
var exactFields = [][2]string{{"group", "group"}, {"partition", "partition"}, {"error", "error"}, {"id", "id"}, {"timer", "timer key"}}

// straySpaces names the fields that have spaces around them, and links to the page without them.
type straySpaces struct{ Fields, Link string }

// StraySpaces returns nil if there are none. They are not just removed, because a name may have them.
func (r *request) StraySpaces() *straySpaces {
	var names []string
	var trimmed []any
	query := r.http.URL.Query()
	for _, field := range exactFields {
		if text := query.Get(field[0]); text != strings.TrimSpace(text) {
			names, trimmed = append(names, "the "+field[1]), append(trimmed, field[0], strings.TrimSpace(text))
		}
	}
	if names == nil || r.form != "" {
		return nil
	}
	return &straySpaces{strings.Join(names, " and "), r.Here(trimmed...)}
}

// lookUpAsShown calls find with a name. If that fails with notFound, it tries the bytes that a page
// would show as this name: in hex, or with escapes.
func lookUpAsShown[T any](name string, notFound error, find func(name string) (T, error)) (T, error) {
	found, err := find(name)
	if !errors.Is(err, notFound) {
		return found, err
	}
	if original := string(admin.ParseShown(name)); original != name && original != "" {
		if other, err := find(original); err == nil {
			return other, nil
		}
	}
	return found, err
}
