package cli

import (
	"slices"
	"strings"
	"unicode/utf8"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
)

// table is the human-readable form of a response.
type table struct {
	header []string // scripts rely on this order
	names  []string // the columns that identify a row, which come first on a terminal
	rows   [][]string
	footer string // optional last line
}

func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

func oneCell(heading, cell string) *table {
	return &table{header: []string{heading}, rows: [][]string{{cell}}}
}

// cellMax is the maximum cell width in runes. The last column is never truncated, nor are
// the leading names on a terminal.
const cellMax = 60

// errorCellMax replaces cellMax for a job's error, which errorCell shortens.
const errorCellMax = 2 * cellMax

// textFor renders the table for stdout. A terminal gets the names first and no empty columns. A
// pipe or a file gets every column in a fixed order, because scripts select columns by position.
func (t *table) textFor(env *command.Env) string {
	if !env.Terminal {
		return t.text()
	}
	var columns []int
	for _, name := range t.names {
		columns = append(columns, slices.Index(t.header, name))
	}
	for i := range t.header {
		if !slices.Contains(columns, i) && !t.isEmpty(i) {
			columns = append(columns, i)
		}
	}
	pick := func(row []string) (cells []string) {
		for _, i := range columns {
			cells = append(cells, row[i])
		}
		return cells
	}
	shown := table{header: pick(t.header), footer: t.footer}
	for _, row := range t.rows {
		shown.add(pick(row)...)
	}
	return shown.aligned(len(t.names))
}

// isEmpty reports whether the table has rows, and none has a value in the column. A dash stands
// for no value, except in a message's data and in a table's only column.
func (t *table) isEmpty(column int) bool {
	if len(t.rows) == 0 || len(t.header) == 1 {
		return false
	}
	return !slices.ContainsFunc(t.rows, func(row []string) bool {
		return row[column] != "" && (row[column] != "-" || t.header[column] == "DATA")
	})
}

// text renders the table with aligned columns and escaped control characters.
func (t *table) text() string { return t.aligned(0) }

// aligned is text, but does not truncate the first few columns.
func (t *table) aligned(whole int) string {
	width := make([]int, len(t.header))
	cells := append([][]string{t.header}, t.rows...)
	for r, row := range cells {
		clean := make([]string, len(row))
		for i, cell := range row {
			clean[i] = terminal.Escape(cell)
			if i < len(row)-1 {
				if i >= whole && t.header[i] != "REASON" {
					clean[i] = truncate(clean[i], cellMax)
				}
				width[i] = max(width[i], utf8.RuneCountInString(clean[i]))
			}
		}
		cells[r] = clean
	}
	var b strings.Builder
	for _, row := range cells {
		for i, cell := range row {
			b.WriteString(cell)
			if i < len(row)-1 {
				b.WriteString(strings.Repeat(" ", width[i]-utf8.RuneCountInString(cell)+2))
			}
		}
		b.WriteByte('\n')
	}
	if t.footer != "" {
		b.WriteString(terminal.Escape(t.footer) + "\n")
	}
	return b.String()
}
