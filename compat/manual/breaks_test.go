package manual

import "cmp"

// knownBreaks lists the examples in the manual of released.Newest that the current code breaks on purpose. A key is the
// location that a failed test prints, such as "docs/jobs.md:154". Empty the list after a release.
var knownBreaks = map[string]knownBreak{
	"docs/job-control.md:63": allCoversEveryState,
	"docs/job-control.md:65": allCoversEveryState,
	"docs/job-control.md:69": allCoversEveryState,
	"docs/sink.md:14":        {changelog: "An error about one value now starts with its column"},
}

var allCoversEveryState = knownBreak{changelog: "They now cover every state that the single command covers"}

// knownBreak explains why an example of the newest release fails, or prints something else.
type knownBreak struct {
	// changelog quotes the entry with the upgrade step, which must be above that release in CHANGELOG.md.
	changelog string
	// upgraded is the example after that step, in the same language. Set it if later examples need its effect.
	// It runs after the broken example and must succeed. Its output is ignored.
	upgraded string
}

const noLongerBroken = "%s works again: remove it from knownBreaks"

// tolerate returns shell lines that run a broken command, and print a further line if it fails.
func (b knownBreak) tolerate(command string) string {
	return "set +eu\n" + command + "[ $? = 0 ] || echo failed\nset -eu\n{\n" + cmp.Or(b.upgraded, "true") + "\n} >/dev/null 2>&1\n"
}
