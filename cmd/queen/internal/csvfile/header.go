package csvfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// The sample ends at either limit.
const (
	sampleRowsMax  = 1000
	sampleBytesMax = 1 << 20
)

// readHeader sets the separator and the column names, and leaves the first data row next.
func (r *Reader) readHeader() error {
	declared, err := r.readSample()
	if err != nil {
		return err
	}
	r.separator = cmp.Or(r.options.Separator, declared)
	if r.separator == 0 {
		r.separator, err = detectSeparator(r.sample)
		if err != nil {
			return err
		}
	}
	if r.options.HeaderLine != NoHeader {
		r.header, err = r.chooseHeader()
		if err != nil {
			return err
		}
		r.sample = slices.DeleteFunc(r.sample, func(rec record) bool { return rec.line <= r.header.line })
	}
	return r.setNames()
}

// readSample reads the first records, from Options.HeaderLine on. It returns the separator of a
// sep= line, or 0.
func (r *Reader) readSample() (declared rune, err error) {
	// Lines above a given header need not be CSV, so look for sep= without reading a record.
	start, _ := r.records.in.Peek(len(`"sep=`)) // a later read reports the error
	if bytes.HasPrefix(bytes.ToLower(bytes.TrimPrefix(start, []byte(`"`))), []byte("sep=")) {
		first, err := r.records.next()
		if err != nil {
			return 0, err
		}
		declared = declaredSeparator(first)
		if declared == 0 && r.options.HeaderLine <= 1 {
			r.sample = append(r.sample, first)
		}
	}
	r.records.skipTo(r.options.HeaderLine)
	for size := 0; len(r.sample) < sampleRowsMax && size < sampleBytesMax; {
		rec, err := r.records.next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return 0, err
		}
		r.sample, size = append(r.sample, rec), size+len(rec.text)
	}
	return declared, nil
}

// chooseHeader returns the header, or io.EOF for an empty file.
func (r *Reader) chooseHeader() (row, error) {
	if line := r.options.HeaderLine; line > 0 {
		if len(r.sample) == 0 || r.sample[0].line != line {
			return row{}, errorAt(line, "--csv-header names this line, but it has no column names")
		}
		return r.records.split(r.sample[0], r.separator)
	}
	var rows []sampleRow
	for _, rec := range r.sample {
		parsed, err := r.records.split(rec, r.separator)
		if err != nil && !slices.ContainsFunc(rows, func(r sampleRow) bool { return r.filled() > 1 }) {
			return row{}, fmt.Errorf("%w; to skip a title, use --csv-header", err)
		} else if err != nil {
			return row{}, err
		}
		if parsed.filled() > 0 {
			gap := len(rows) > 0 && rec.line > rows[len(rows)-1].lastLine+1
			rows = append(rows, sampleRow{row: parsed, lastLine: rec.lineOf(len(rec.text)), afterGap: gap})
		}
	}
	switch {
	case len(rows) == 0 && r.records.err != nil:
		return row{}, io.EOF
	case len(rows) == 0:
		return row{}, errorAt(r.records.line, "the rows above this line are empty; name the line of the header with --csv-header")
	}
	at, err := findHeader(rows)
	if err != nil {
		return row{}, err
	}
	if at > 0 {
		r.notify("the header is on line %d; skipped %s above it, starting with %s", rows[at].line, english.Plural(at, "row", ""), rows[0].excerpt())
	}
	return rows[at].row, nil
}

func (r *Reader) setNames() error {
	names := r.options.Columns
	if names == nil {
		names = r.header.cells
	}
	line := max(1, r.header.line)
	columns := map[string]int{}
	var members []byte // every row repeats all of them
	for i, name := range names {
		name = trimName(name)
		if earlier, taken := columns[name]; taken && name != "" {
			return errorAt(line, "columns %d and %d are both named %.40q; rename one, or name all columns with --csv-columns", earlier+1, i+1, name)
		}
		columns[name] = i
		start := len(members)
		quoted, err := r.quoter.Append(members, name)
		if err != nil {
			return errorAt(line, "the names up to column %d are too long: %w", i+1, err)
		}
		members = append(quoted, ':')
		r.names, r.members = append(r.names, name), append(r.members, members[start:])
	}
	if !slices.ContainsFunc(r.names, hasText) {
		return errorAt(line, "no column has a name; name the line of the header with --csv-header, or the columns with --csv-columns")
	}
	for _, name := range r.options.Required {
		if _, found := columns[name]; !found {
			return errorAt(line, "there is no column %q; the columns are %s", name, row{cells: r.names}.excerpt())
		}
		r.unpadded[columns[name]] = true
	}
	return nil
}

// trimName removes the spaces around a name, and the byte order mark of a second, joined file.
func trimName(name string) string { return strings.TrimSpace(strings.TrimPrefix(name, "\ufeff")) }

func sameName(a, b string) bool { return trimName(a) == trimName(b) }

// excerpt quotes the first cells that have text.
func (r row) excerpt() string {
	var quoted []string
	for _, cell := range r.cells {
		if len(quoted) == 12 {
			return strings.Join(quoted, ", ") + " and more"
		} else if hasText(cell) {
			quoted = append(quoted, fmt.Sprintf("%.40q", cell))
		}
	}
	return strings.Join(quoted, ", ")
}
