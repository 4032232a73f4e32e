// Package msgfile splits a file or a stream into messages. Create a Reader for a Format and
// call Next until it returns io.EOF. Field extracts an ID from a JSON message, and a Quoter
// converts text to JSON.
package msgfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/transform"

	"queenmq/queen/parse"
)

// Format says how messages are separated. All formats except Bytes accept a byte order mark,
// UTF-16, and lines that end in CRLF or CR.
type Format int

// The formats.
const (
	JSON      Format = iota // JSON values, each starting on a new line; blank lines are skipped
	JSONArray               // the elements of one JSON array
	Lines                   // lines of text
	Bytes                   // the exact bytes between line feeds
)

// MessageBytesMax limits the size of a message in the input.
const MessageBytesMax = 32 << 20

// ErrTooLong reports a message above MessageBytesMax.
var ErrTooLong = fmt.Errorf("the message exceeds %d bytes", MessageBytesMax)

// Reader reads messages.
type Reader struct {
	in      *bufio.Reader
	format  Format
	lineEnd byte // of Lines and Bytes
	line    int  // of the next byte
	start   int  // the line on which the last message starts
	// separator is the last "[", "," or "]" of a JSONArray, or 0 before the first.
	separator byte
}

// NewReader returns a Reader. It may block until the first byte is available.
func NewReader(r io.Reader, format Format) *Reader {
	if format == Bytes {
		// A transform.Reader repeats the first error, as parse.Text does. A terminal reports EOF once and then blocks again.
		r = transform.NewReader(r, transform.Nop)
	} else {
		r = parse.Text(r)
	}
	return &Reader{in: bufio.NewReaderSize(r, 64<<10), format: format, lineEnd: '\n', line: 1}
}

// Line returns the line on which the last message, or the one that failed, starts.
func (r *Reader) Line() int { return r.start }

// Next returns the next message, which the caller may keep.
func (r *Reader) Next() ([]byte, error) {
	r.start = r.line
	switch r.format {
	case JSON:
		return r.nextValue()
	case JSONArray:
		return r.nextElement()
	}
	return r.nextLine()
}

func (r *Reader) nextLine() (line []byte, err error) {
	for more := true; more; more = errors.Is(err, bufio.ErrBufferFull) && len(line) <= MessageBytesMax {
		var part []byte
		part, err = r.in.ReadSlice(r.lineEnd)
		line = append(line, part...)
	}
	switch {
	case r.endsLinesWithCR(line):
		r.in, r.lineEnd = bufio.NewReaderSize(io.MultiReader(bytes.NewReader(line), r.in), r.in.Size()), '\r'
		return r.nextLine()
	case len(line) > MessageBytesMax:
		return nil, ErrTooLong
	case err != nil && (len(line) == 0 || !errors.Is(err, io.EOF)):
		return nil, err
	case r.lineEnd == '\r' && bytes.IndexByte(line, '\n') >= 0:
		return nil, errors.New("the input has both CR and LF as line endings; convert it to one of them")
	}
	r.line++
	line = bytes.TrimSuffix(line, []byte("\n"))
	if r.format == Lines {
		line = bytes.TrimSuffix(line, []byte("\r"))
	}
	return line, nil
}

// endsLinesWithCR reports whether text is a first line that has a CR, but no LF within the size of a message. In a file
// with line feeds, a CR inside a line is data.
func (r *Reader) endsLinesWithCR(text []byte) bool {
	if r.format != Lines || r.line > 1 || r.lineEnd == '\r' {
		return false
	}
	text = text[:min(len(text), MessageBytesMax)]
	return bytes.IndexByte(text, '\n') < 0 && bytes.IndexByte(text, '\r') >= 0
}
