package console

import (
	"strings"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff/lcs"
)

// Limits on the comparison of two texts.
const (
	diffLinesMax     = 200_000 // of each text
	diffLineBytesMax = 1000    // a longer line counts as several
	diffWorkMax      = 5 * diffLinesMax
	diffRowsMax      = 2000
	diffContext      = 5 // unchanged lines around a change
)

// lineDiff is the difference between two texts. It has no rows if they are equal.
type lineDiff struct {
	Rows      []diffRow
	Truncated bool
	bytes     int
}

type diffRow struct {
	Kind string // same, removed, added or skipped
	Text string
}

// diffLines ignores a comma at the end of a line, which changes when a field is added after it.
func diffLines(before, after string) *lineDiff {
	d := new(lineDiff)
	a, b := d.split(before), d.split(after)
	work, done := diffWorkMax, 0
	changes := findChanges(withoutCommas(a), withoutCommas(b), lcs.Diff{End: len(a), ReplEnd: len(b)}, &work)
	for i, c := range changes {
		d.addUnchanged(b[done:c.ReplStart], min(i, 1)*diffContext, diffContext)
		d.add("removed", a[c.Start:c.End]...)
		d.add("added", b[c.ReplStart:c.ReplEnd]...)
		done = c.ReplEnd
	}
	if len(changes) > 0 {
		d.addUnchanged(b[done:], diffContext, 0)
	}
	return d
}

// findChanges compares a part of a with a part of b. The library stops after about 100 edits, and
// reports the rest as one change. So each change is compared again, while there is work left, counted in lines.
func findChanges(a, b []string, part lcs.Diff, work *int) (changes []lcs.Diff) {
	const workPerCall = 500
	if *work <= 0 {
		return []lcs.Diff{part}
	}
	*work -= workPerCall + part.End - part.Start + part.ReplEnd - part.ReplStart
	for _, c := range lcs.DiffLines(a[part.Start:part.End], b[part.ReplStart:part.ReplEnd]) {
		c = lcs.Diff{Start: part.Start + c.Start, End: part.Start + c.End, ReplStart: part.ReplStart + c.ReplStart, ReplEnd: part.ReplStart + c.ReplEnd}
		if c == part || min(c.End-c.Start, c.ReplEnd-c.ReplStart) <= 1 {
			changes = append(changes, c)
		} else {
			changes = append(changes, findChanges(a, b, c, work)...)
		}
	}
	return changes
}

func (d *lineDiff) split(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if len(lines) >= diffLinesMax {
			d.Truncated = true
			break
		}
		line = strings.TrimRight(line, "\r\n")
		for len(line) > diffLineBytesMax {
			end := diffLineBytesMax
			for end > diffLineBytesMax-utf8.UTFMax && !utf8.RuneStart(line[end]) {
				end--
			}
			lines, line = append(lines, line[:end]), line[end:]
		}
		lines = append(lines, line)
	}
	return lines
}

func withoutCommas(lines []string) []string {
	trimmed := make([]string, len(lines))
	for i, line := range lines {
		trimmed[i] = strings.TrimSuffix(line, ",")
	}
	return trimmed
}

// addUnchanged shows the first and the last lines, and counts those between them.
func (d *lineDiff) addUnchanged(lines []string, first, last int) {
	if skipped := len(lines) - first - last; skipped > 1 {
		d.add("same", lines[:first]...)
		d.add("skipped", plural(skipped, "unchanged line"))
		lines = lines[first+skipped:]
	}
	d.add("same", lines...)
}

func (d *lineDiff) add(kind string, lines ...string) {
	for _, line := range lines {
		if len(d.Rows) == diffRowsMax || d.bytes >= schemaShownBytes {
			d.Truncated = true
			return
		}
		d.Rows = append(d.Rows, diffRow{kind, line})
		d.bytes += len(line)
	}
}
