package csvfile

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// sampleRow is a row of the sample that is not empty.
type sampleRow struct {
	row
	lastLine int
	afterGap bool // an empty row separates it from the row before
}

// findHeader tells the header from a title above it and from the data below it. A wrong choice
// would lose rows or name the members after data, so it needs evidence to skip a row.
func findHeader(rows []sampleRow) (at int, err error) {
	unclear := func(a, b sampleRow) error {
		return errorAt(a.line, "the header could be this line (%s) or line %d (%s); choose one with --csv-header %d or --csv-header %d, "+
			"and add --csv-columns if that line lacks the right names",
			a.excerpt(), b.line, b.excerpt(), a.line, b.line)
	}
	if strings.HasPrefix(rows[0].cells[0], "```") {
		return 0, errorAt(rows[0].line, "the table is in a Markdown code block; delete the lines that start with ```")
	}
	comments := max(0, slices.IndexFunc(rows, func(r sampleRow) bool { return !r.isComment() }))
	rows = rows[comments:]
	// A title has one cell. If all rows have one cell, the file has one column.
	at = max(0, slices.IndexFunc(rows, func(r sampleRow) bool { return r.filled() > 1 }))
	if below := afterPreamble(rows); below > at {
		at = below
	} else if at > 0 && !followsTitle(rows, at) {
		return 0, unclear(rows[0], rows[at])
	}
	header, data := rows[at], rows[at+1:]
	if mayBeTable(rows[:at]) {
		return 0, errorAt(rows[0].line, "the file may hold two tables, from this line (%s) and from line %d (%s); save each in a file of its own, "+
			"or skip the first with --csv-header %d", rows[0].excerpt(), header.line, header.excerpt(), header.line)
	}
	if cell, found := dataCell(rows[at:]); found {
		return 0, errorAt(header.line, "%.40q looks like data, not like a column name; if this line is the header, use --csv-header %d; "+
			"if the file has none, use --csv-header none with --csv-columns", cell, header.line)
	}
	// The next row may be a row of units, or the real header below a title as wide as the table.
	if len(data) > 1 {
		_, isData := dataCell(data)
		if !isData && (headsNumbers(data) || data[0].afterGap && !data[1].afterGap && !headsNumbers(rows[at:])) {
			return 0, unclear(header, data[0])
		}
	}
	return comments + at, nil
}

// The rows above a header are not taken for a title beyond either limit.
const (
	titleRowsMax     = 10
	titleWideRowsMax = 2 // with several cells
)

// mayBeTable reports whether the rows above a header could be data, which must not be skipped.
func mayBeTable(above []sampleRow) bool {
	wide := 0
	for _, r := range above {
		if r.filled() > 1 {
			wide++
		}
	}
	return len(above) > titleRowsMax || wide > titleWideRowsMax
}

// isComment reports whether the row is like "# Exported: 2026-03-01". A "#" alone, or "# of items",
// may name a column.
func (r row) isComment() bool {
	return r.filled() == 1 && strings.HasPrefix(r.cells[0], "#") && strings.Contains(r.cells[0], ":")
}

// followsTitle reports whether the rows above rows[at], which have one cell each, are a title.
// They could also be the start of a single column, or a header that lacks names.
func followsTitle(rows []sampleRow, at int) bool {
	if _, isData := dataCell(rows[at:]); isData {
		return false
	}
	header := rows[at]
	padded := len(rows[0].cells) == len(header.cells) && header.filled() > 2 // as a spreadsheet saves a title
	return padded || at+1 < len(rows) && (header.afterGap || headsNumbers(rows[at:]))
}

// afterPreamble finds a header below lines such as "Exported,2026-03-01". It is the first of the
// widest rows, follows a gap, and heads a column of numbers. The result is 0 if there is none.
func afterPreamble(rows []sampleRow) int {
	widest := 0
	for i, r := range rows {
		if r.filled() > rows[widest].filled() {
			widest = i
		}
	}
	if _, isData := dataCell(rows[widest:]); isData || !rows[widest].afterGap || !headsNumbers(rows[widest:]) {
		return 0
	}
	return widest
}

// headsNumbers reports whether rows[0] has a word above a column of numbers or dates.
func headsNumbers(rows []sampleRow) bool {
	for i, name := range rows[0].cells {
		numbers, words := 0, 0
		for _, r := range rows[1:] {
			switch {
			case i >= len(r.cells) || !hasText(r.cells[i]):
			case isNumber(r.cells[i]):
				numbers++
			default:
				words++
			}
		}
		if hasText(name) && !isNumber(name) && numbers > 0 && words == 0 {
			return true
		}
	}
	return false
}

var (
	digits = regexp.MustCompile(`\d+`)
	email  = regexp.MustCompile(`^\S+@\S+\.\S+$`)
)

// dataCell returns a cell of rows[0] that is unlikely to be a name: a number, a date, an email
// address, or a code such as A-17 above A-18.
func dataCell(rows []sampleRow) (cell string, found bool) {
	for i, cell := range rows[0].cells {
		if isNumber(cell) || email.MatchString(strings.TrimSpace(cell)) {
			return cell, true
		}
		if len(rows) > 1 && i < len(rows[1].cells) && digits.MatchString(cell) &&
			digits.ReplaceAllString(cell, "0") == digits.ReplaceAllString(rows[1].cells[i], "0") {
			return cell, true
		}
	}
	return "", false
}

// isNumber reports whether a cell is a number, an amount, a date or a time, in any notation.
func isNumber(cell string) bool {
	first := strings.IndexFunc(cell, func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) })
	return first >= 0 && '0' <= cell[first] && cell[first] <= '9' &&
		!strings.ContainsFunc(cell, func(c rune) bool { return unicode.IsLetter(c) && !strings.ContainsRune("TZEe", c) })
}

var totalLabel = regexp.MustCompile(`^(?i)\s*(grand total|totals?|sum)\s*:?\s*$`)

// isTotal reports whether the row is labelled like a row of sums.
func (r row) isTotal() bool {
	first := slices.IndexFunc(r.cells, hasText)
	return first >= 0 && totalLabel.MatchString(r.cells[first])
}
