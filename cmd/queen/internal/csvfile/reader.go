// Package csvfile reads CSV as spreadsheets save it, and returns each row as a JSON object of
// strings. Create a Reader and call Next until it returns io.EOF.
//
// The Reader finds the separator and the header in a sample of the first rows. If the sample
// allows two readings, the error names the flag of queen push that selects one.
package csvfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"
	"golang.org/x/text/encoding"

	"queenmq/cmd/queen/internal/msgfile"
)

// NoHeader is the Options.HeaderLine of a file that starts with data.
const NoHeader = -1

// Options settle what a file leaves open. The zero value detects everything.
type Options struct {
	Separator  rune
	HeaderLine int               // counts from 1; earlier lines are skipped
	Columns    []string          // replace the header's names; required with NoHeader
	Ragged     bool              // accept rows that lack cells at the end, or have extra empty ones
	Encoding   encoding.Encoding // of a file without a byte order mark; nil is UTF-8
	Required   []string          // columns that must exist, because they hold the id, partition or key
	Notify     func(string)      // if not nil, is told of a skipped title, a row of totals, and spaces around a required cell
}

// Reader reads rows.
type Reader struct {
	options Options
	records *recordReader
	sample  []record // read ahead for detection, and not yet returned
	last    row      // the last row returned
	line    int
	err     error // ends the input

	separator rune
	header    row          // its line is 0 with NoHeader
	names     []string     // nil until the header is read; empty for a column that must stay empty
	members   [][]byte     // each name as JSON, with its colon
	unpadded  map[int]bool // the required columns in which no cell has had spaces around it yet

	quoter msgfile.Quoter
}

// NewReader returns a Reader. It may block until the first bytes are available.
func NewReader(in io.Reader, options Options) *Reader {
	return &Reader{options: options, records: newRecordReader(in, options.Encoding), unpadded: map[int]bool{}}
}

// Line returns the line on which the last row starts, or the line of the error.
func (r *Reader) Line() int { return r.line }

// Next returns the next row that is not empty, which the caller may keep.
func (r *Reader) Next() (object []byte, err error) {
	if r.err == nil && r.names == nil {
		r.err = r.readHeader()
	}
	if r.err == nil {
		object, r.err = r.nextObject()
	}
	if fault, ok := errors.AsType[*lineError](r.err); ok {
		r.line = fault.line
	}
	return object, r.err
}

// lineError is a fault of the file. Its text leaves the line to the caller of Reader.Line.
type lineError struct {
	error
	line int
}

func errorAt(line int, format string, args ...any) error {
	return &lineError{fmt.Errorf(format, args...), line}
}

func (r *Reader) nextObject() ([]byte, error) {
	for {
		rec, err := r.nextRecord()
		if errors.Is(err, io.EOF) && r.last.isTotal() {
			r.notify("line %d looks like a row of totals (%s), and is read like any other row", r.last.line, r.last.excerpt())
		}
		if err != nil {
			return nil, err
		}
		data, err := r.records.split(rec, r.separator)
		if err != nil {
			return nil, err
		}
		r.line = data.line
		if data.filled() == 0 {
			continue
		}
		if err := r.checkRow(data); err != nil {
			return nil, err
		}
		r.last = data
		r.notePadding(data)
		return r.encode(data)
	}
}

func (r *Reader) nextRecord() (record, error) {
	if len(r.sample) == 0 {
		return r.records.next()
	}
	rec := r.sample[0]
	r.sample = r.sample[1:]
	return rec, nil
}

// checkRow rejects a row whose cells may not belong to the columns above them. Even an extra
// empty cell counts, because an unquoted separator shifts the later cells to the right.
func (r *Reader) checkRow(data row) error {
	cells, columns := len(data.cells), len(r.names)
	source, orHeader := "--csv-columns", ""
	if r.options.Columns == nil {
		source = fmt.Sprintf("the header on line %d", r.header.line)
	}
	if r.options.HeaderLine == 0 {
		orHeader = "; if the header is on another line, use --csv-header"
	}
	ragged := func(fix string) error {
		return errorAt(data.line, "the row has %s separated by %s, but %s has %d; %s%s", english.Plural(cells, "cell", ""), describe(r.separator), source, columns, fix, orHeader)
	}
	switch {
	case cells > columns && slices.ContainsFunc(data.cells[columns:], hasText):
		return ragged("put a cell that contains the separator in double quotes, or name another separator with --csv-separator")
	case cells > columns && !r.options.Ragged:
		return ragged("if no cell contains an unquoted separator, use --csv-ragged to ignore the extra empty cells")
	case cells < columns && !r.options.Ragged:
		return ragged("if only empty cells at the end are missing, use --csv-ragged")
	case r.header.filled() > 1 && slices.EqualFunc(data.cells, r.header.cells, sameName):
		return errorAt(data.line, "the row repeats the header of line %d; delete it, or push the joined files one by one", r.header.line)
	}
	for i, cell := range data.cells[:min(cells, columns)] {
		if r.names[i] == "" && hasText(cell) {
			return errorAt(data.line, "column %d holds %.40q but has no name in %s; name it there, or name all columns with --csv-columns%s", i+1, cell, source, orHeader)
		}
	}
	return nil
}

// notePadding reports the first cell of each required column that has spaces around it. Trimming
// it would change the ids of a file that was pushed before.
func (r *Reader) notePadding(data row) {
	for i, cell := range data.cells {
		if trimmed := strings.TrimSpace(cell); trimmed != cell && r.unpadded[i] {
			delete(r.unpadded, i)
			r.notify("line %d: column %q holds %.60q, which is not the same as %.60q; an id, partition or key keeps its spaces, so remove any unintended ones from this column",
				data.line, r.names[i], cell, trimmed)
		}
	}
}

func (r *Reader) encode(data row) (object []byte, err error) {
	object = []byte{'{'}
	for i, member := range r.members {
		if r.names[i] == "" {
			continue
		}
		if len(object) > 1 {
			object = append(object, ',')
		}
		cell := ""
		if i < len(data.cells) {
			cell = data.cells[i]
		}
		object, err = r.quoter.Append(append(object, member...), cell)
		if err != nil {
			return nil, &lineError{err, data.line}
		}
	}
	return append(object, '}'), nil
}

func (r *Reader) notify(format string, args ...any) {
	if r.options.Notify != nil {
		r.options.Notify(fmt.Sprintf(format, args...))
	}
}

func hasText(cell string) bool { return strings.TrimSpace(cell) != "" }
