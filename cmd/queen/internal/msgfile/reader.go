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
	in     *bufio.Reader
	format Format
	line   int // of the next byte
	start  int // the line on which the last message starts
	// separator is the last "[", "," or "]" of a JSONArray, or 0 before the first.
	separator byte
}

// NewReader returns a Reader. It may block until the first byte is available.
func NewReader(r io.Reader, format Format) *Reader {
	var lineEnds transform.Transformer = transform.Nop
	if format != Bytes {
		r, lineEnds = parse.Text(r), &lineFeeds{}
	}
	// A transform.Reader repeats the first error. A terminal reports EOF once and then blocks again.
	return &Reader{in: bufio.NewReaderSize(transform.NewReader(r, lineEnds), 64<<10), format: format, line: 1}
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
	for more := true; more; more = errors.Is(err, bufio.ErrBufferFull) {
		var part []byte
		part, err = r.in.ReadSlice('\n')
		line = append(line, part...)
		if len(line) > MessageBytesMax {
			return nil, ErrTooLong
		}
	}
	if err != nil && (len(line) == 0 || !errors.Is(err, io.EOF)) {
		return nil, err
	}
	r.line++
	return bytes.TrimSuffix(line, []byte("\n")), nil
}

// lineFeeds converts CRLF and CR to LF. It does not wait for the byte after a CR.
type lineFeeds struct {
	transform.NopResetter
	afterCR bool
}

func (l *lineFeeds) Transform(dst, src []byte, _ bool) (nDst, nSrc int, err error) {
	for i, c := range src {
		switch {
		case nDst == len(dst):
			return nDst, i, transform.ErrShortDst
		case c == '\r':
			dst[nDst], nDst = '\n', nDst+1
		case c != '\n' || !l.afterCR:
			dst[nDst], nDst = c, nDst+1
		}
		l.afterCR = c == '\r'
	}
	return nDst, len(src), nil
}
