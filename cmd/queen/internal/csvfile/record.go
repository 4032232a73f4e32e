package csvfile

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"queenmq/cmd/queen/internal/msgfile"
	"queenmq/queen/parse"
)

// Limits of one row.
const (
	rowBytesMax = msgfile.MessageBytesMax
	columnsMax  = 20_000 // above those of Excel, LibreOffice and Google Sheets
)

// record is the text of one row, without its line ending.
type record struct {
	text []byte
	line int // on which it starts
}

// row is a record split into cells.
type row struct {
	cells []string
	line  int
}

// filled counts the cells that have text.
func (r row) filled() (n int) {
	for _, cell := range r.cells {
		if hasText(cell) {
			n++
		}
	}
	return n
}

// recordReader finds where rows end, and leaves their cells to encoding/csv. That package alone
// would need the separator in advance, would not end a row at CR, and has no size limit.
type recordReader struct {
	in      *bufio.Reader
	decoded bool // from Options.Encoding, whose decoder replaces invalid bytes with U+FFFD
	line    int  // of the next byte
	afterCR bool
	err     error         // the first read error
	cells   *bufio.Reader // reused by split
}

func newRecordReader(in io.Reader, enc encoding.Encoding) *recordReader {
	if enc == nil {
		in = parse.Text(in)
	} else {
		in = transform.NewReader(in, unicode.BOMOverride(enc.NewDecoder()))
	}
	return &recordReader{in: bufio.NewReaderSize(in, 64<<10), decoded: enc != nil, line: 1, cells: bufio.NewReader(nil)}
}

// readByte counts LF, CR and CRLF as one line each. It leaves its error in r.err.
func (r *recordReader) readByte() (c byte) {
	c, r.err = r.in.ReadByte()
	if r.err != nil {
		return 0
	}
	if c == '\r' || c == '\n' && !r.afterCR {
		r.line++
	}
	r.afterCR = c == '\r'
	return c
}

// skipTo discards the text before a line, without regard to quotes.
func (r *recordReader) skipTo(line int) {
	for r.line < line && r.err == nil {
		r.readByte()
	}
}

// next returns the next record that has any bytes.
func (r *recordReader) next() (record, error) {
	rec, quoted := record{}, false
	for r.err == nil {
		if len(rec.text) == 0 {
			rec.line = r.line
		}
		c := r.readByte()
		switch {
		case r.err != nil:
		case !quoted && (c == '\r' || c == '\n'):
			if len(rec.text) > 0 {
				return rec, r.checkText(rec)
			}
		case len(rec.text) == rowBytesMax && quoted:
			return rec, errorAt(rec.line, "a double quote in this row is not closed within %d bytes; %s", rowBytesMax, quoteRule)
		case len(rec.text) == rowBytesMax:
			return rec, errorAt(rec.line, "the row exceeds %d bytes", rowBytesMax)
		default:
			rec.text, quoted = append(rec.text, c), quoted != (c == '"')
		}
	}
	if !errors.Is(r.err, io.EOF) {
		return rec, &lineError{r.err, r.line}
	}
	rec.text = bytes.TrimSuffix(rec.text, []byte("\x1a"))
	if len(rec.text) == 0 { // the DOS end-of-file mark
		return rec, io.EOF
	}
	return rec, r.checkText(rec)
}

func (r *recordReader) checkText(rec record) error {
	if err := msgfile.CheckSignature(rec.text); err != nil && rec.line == 1 {
		return &lineError{err, 1}
	}
	for at := 0; at < len(rec.text); {
		c, size := utf8.DecodeRune(rec.text[at:])
		switch {
		case c == 0:
			return errorAt(rec.lineOf(at), "the row has a NUL byte; if the file is UTF-16 without a byte order mark, use --csv-encoding utf-16le or utf-16be")
		case c == utf8.RuneError && r.decoded:
			return errorAt(rec.lineOf(at), "the row has bytes that are not valid in the encoding that --csv-encoding names, or the character U+FFFD; name another encoding, or leave the flag out")
		case c == utf8.RuneError && size == 1:
			return errorAt(rec.lineOf(at), "%q is not UTF-8; save the file as CSV UTF-8, or name its encoding, as in --csv-encoding windows-1252",
				rec.text[max(0, at-20):min(len(rec.text), at+20)])
		}
		at += size
	}
	return nil
}

// lineOf returns the line of a byte of the record.
func (rec record) lineOf(at int) int {
	before := rec.text[:at]
	return rec.line + bytes.Count(before, []byte("\n")) + bytes.Count(before, []byte("\r")) - bytes.Count(before, []byte("\r\n"))
}

// width counts the cells that a separator makes, without allocating them.
func (rec record) width(separator rune) int {
	n, quoted := 1, false
	for _, c := range string(rec.text) {
		quoted = quoted != (c == '"')
		if c == separator && !quoted {
			n++
		}
	}
	return n
}

// rawCell returns the text of a cell with its quotes. The index counts from 0.
func (rec record) rawCell(index int, separator rune) []byte {
	start, quoted := 0, false
	for at, c := range string(rec.text) {
		quoted = quoted != (c == '"')
		if c != separator || quoted {
			continue
		}
		if index == 0 {
			return rec.text[start:at]
		}
		index, start = index-1, at+utf8.RuneLen(c)
	}
	return rec.text[start:]
}

var quotedCell = regexp.MustCompile(`^"([^"]|"")*"$`)

// spaceOutsideQuotes says where a refused cell has a space, or returns "" if it has another fault.
func spaceOutsideQuotes(cell []byte) string {
	switch trimmed := bytes.TrimSpace(cell); {
	case len(trimmed) == len(cell) || !quotedCell.Match(trimmed):
		return ""
	case cell[0] == '"':
		return "after its closing"
	}
	return "before its opening"
}

const quoteRule = `a cell that contains " must be in double quotes, with each " inside it written as ""`

func (r *recordReader) split(rec record, separator rune) (row, error) {
	if len(rec.text) >= columnsMax && rec.width(separator) > columnsMax {
		return row{}, errorAt(rec.line, "the row has more than %d cells", columnsMax)
	}
	// encoding/csv drops the CR of a CRLF inside a cell, so give it one to drop.
	r.cells.Reset(bytes.NewReader(bytes.ReplaceAll(rec.text, []byte("\r\n"), []byte("\r\r\n"))))
	parser := csv.NewReader(r.cells)
	parser.Comma = separator
	cells, err := parser.Read()
	if err != nil {
		if place := spaceOutsideQuotes(rec.rawCell(len(cells), separator)); place != "" {
			return row{}, errorAt(rec.line, "cell %d has a space %s double quote; remove the space, because the quotes must enclose the whole cell", len(cells)+1, place)
		}
	}
	switch {
	case errors.Is(err, csv.ErrBareQuote):
		return row{}, errorAt(rec.line, "cell %d has a double quote but does not start with one; %s; if %s is not the separator, use --csv-separator",
			len(cells)+1, quoteRule, describe(separator))
	case errors.Is(err, csv.ErrQuote):
		return row{}, errorAt(rec.line, "the double quote that opens cell %d is not closed at the end of the cell; %s; if %s is not the separator, use --csv-separator",
			len(cells)+1, quoteRule, describe(separator))
	case err != nil:
		return row{}, &lineError{err, rec.line}
	}
	return row{cells, rec.line}, nil
}
