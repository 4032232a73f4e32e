package msgfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// json.Decoder is not used to find the values, because it needs no separators: it would read
// the line 2026-12-24 as three numbers.

func (r *Reader) nextValue() ([]byte, error) {
	if _, err := r.skipSpace(); err != nil {
		return nil, err
	}
	return r.readValue("\r\n")
}

func (r *Reader) nextElement() ([]byte, error) {
	for {
		c, err := r.skipSpace()
		switch {
		case errors.Is(err, io.EOF) && r.separator != 0 && r.separator != ']':
			return nil, errors.New("the array has no closing bracket; the input may be truncated")
		case err != nil:
			return nil, err
		case r.separator == 0 && c != '[', r.separator == ']':
			text, _ := r.in.Peek(r.in.Buffered())
			text, _, _ = bytes.Cut(text, []byte("\n"))
			text = bytes.TrimSpace(text)
			return nil, fmt.Errorf("the input is not a single JSON array: %.40q is outside the array; for JSON lines, remove --split-array", text)
		}
		// c is the opening bracket, or the separator at which readValue stopped.
		r.separator, _ = r.in.ReadByte()
		line := r.line
		switch next, err := r.skipSpace(); {
		case err != nil, c == ']', c == '[' && next == ']':
		case next == ']':
			r.start = line
			return nil, errors.New("the array has a comma after its last element; remove the comma")
		case next == ',':
			return nil, errors.New("the array has a comma with no element before it; remove the comma")
		default:
			return r.readValue(",]")
		}
	}
}

// skipSpace skips to the next value and returns its first byte without consuming it. It also
// skips the byte order marks and DOS end-of-file marks that concatenated files contain.
func (r *Reader) skipSpace() (byte, error) {
	for previous := rune(0); ; {
		r.start = r.line
		c, _, err := r.in.ReadRune()
		switch {
		case err != nil:
			return 0, err
		case c == '\r', c == '\n' && previous != '\r':
			r.line++
		case !strings.ContainsRune(" \t\n\ufeff\x1a", c):
			_ = r.in.UnreadRune() // cannot fail after ReadRune
			first, _ := r.in.Peek(1)
			return first[0], nil
		}
		previous = c
	}
}

// readValue reads up to the first of the stop bytes that is outside strings and brackets.
func (r *Reader) readValue(stop string) ([]byte, error) {
	var value []byte
	depth, inString, escaped := 0, false, false
	for len(value) <= MessageBytesMax {
		c, err := r.in.ReadByte()
		switch {
		case errors.Is(err, io.EOF), inString && c == '\n': // a string cannot span lines
			return r.checkValue(value)
		case err != nil:
			return nil, err
		case inString:
			inString, escaped = escaped || c != '"', !escaped && c == '\\'
		case depth <= 0 && strings.IndexByte(stop, c) >= 0:
			_ = r.in.UnreadByte() // cannot fail after ReadByte
			return r.checkValue(value)
		case c == '"':
			inString = true
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		case c == '\n':
			r.line++
		}
		value = append(value, c)
	}
	if r.line > r.start {
		return nil, fmt.Errorf("%w or lacks a closing bracket", ErrTooLong)
	}
	return nil, ErrTooLong
}

// checkValue validates a value. It compacts one that spans lines, so that pretty-printing a
// file does not change its messages. A value on one line is kept byte for byte.
func (r *Reader) checkValue(value []byte) ([]byte, error) {
	value = bytes.TrimRight(value, " \t\r\n\x1a")
	first, spansLines := value, false
	if end := bytes.IndexAny(value, "\r\n"); end >= 0 {
		first, spansLines = value[:end], true
	}
	if err := CheckSignature(value); err != nil {
		return nil, err
	}
	switch {
	case bytes.IndexByte(first, 0) >= 0:
		return nil, errors.New("the input has NUL bytes; if it is UTF-16, save it as UTF-8, and if it is binary, use --bytes")
	case !utf8.Valid(value):
		return nil, NotUTF8(first)
	case !json.Valid(value):
		return nil, r.syntaxError(value, first)
	case !spansLines:
		return value, nil
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, value)
	return compact.Bytes(), err
}

// trailingComma matches text that stops being JSON at a comma that nothing follows.
var trailingComma = regexp.MustCompile(`(,\s*[}\]]|[}\]]\s*,)$`)

func (r *Reader) syntaxError(value, firstLine []byte) error {
	if r.format == JSON && !bytes.ContainsAny(value[:1], `{["`) {
		return fmt.Errorf("%.60q is not JSON; for CSV, use --csv; to push lines of text, use queen produce, --text or --bytes", firstLine)
	}
	err := json.Unmarshal(value, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		if lines := bytes.Count(value[:syntax.Offset], []byte("\n")); lines > 0 {
			err = fmt.Errorf("%w on line %d", err, r.start+lines)
		}
		if trailingComma.Match(value[:syntax.Offset]) && strings.HasPrefix(syntax.Error(), "invalid character") {
			err = fmt.Errorf("%w; remove the trailing comma", err)
		}
	}
	if r.format == JSON && value[0] == '"' {
		err = fmt.Errorf("%w; for CSV, use --csv", err)
	}
	return fmt.Errorf("%.60q is not JSON: %w", firstLine, err)
}

// NotUTF8 returns the error for a message that must be text but is not UTF-8.
func NotUTF8(message []byte) error {
	return fmt.Errorf("%.60q is not UTF-8; convert the input, for example with iconv -f WINDOWS-1252 -t UTF-8, or push it unchanged with --bytes", message)
}

// CheckSignature returns an error if the input starts like a binary format that is often mistaken for text.
func CheckSignature(start []byte) error {
	switch {
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		return errors.New("the input is compressed; pipe it through gunzip")
	case bytes.HasPrefix(start, []byte("PK\x03\x04")), bytes.HasPrefix(start, []byte("\xd0\xcf\x11\xe0")):
		return errors.New("the input is a workbook (.xlsx, .xls, .ods) or a ZIP archive; save the sheet as CSV UTF-8, or unpack the archive")
	}
	return nil
}

// identifier matches a JSON string that is not empty, or an integer.
var identifier = regexp.MustCompile(`^("[^"]|-?\d+$)`)

// Field returns the JSON text of a string or integer field of a message. Dots in path select
// nested fields, unless a field has that exact name. The text is not decoded, so integers of
// any size stay exact.
func Field(message []byte, path string) (json.RawMessage, error) {
	if bytes.HasPrefix(message, []byte("[")) {
		return nil, errors.New("the message is an array, which has no fields; to push its elements, use --split-array")
	}
	switch value := lookup(message, path); {
	case value == nil:
		return nil, fmt.Errorf("the message has no field %q", path)
	case !identifier.Match(value):
		return nil, fmt.Errorf("field %q is %.60s, must be a non-empty string or an integer", path, value)
	default:
		return value, nil
	}
}

func lookup(object []byte, path string) json.RawMessage {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(object, &fields) // other values have no fields
	if parent, rest, nested := strings.Cut(path, "."); nested && fields[path] == nil {
		return lookup(fields[parent], rest)
	}
	return fields[path]
}

// JSONBytesMax limits text that is converted to JSON. No queue accepts a larger message.
const JSONBytesMax = 64 << 20

var errJSONTooLong = fmt.Errorf("the message exceeds %d bytes as JSON, where a control character takes up to 6; shorten it, or put binary data in base64", JSONBytesMax)

// quotePieceBytes is how much text is converted before the size is checked again.
const quotePieceBytes = 64 << 10

// Quoter converts text to JSON strings. The zero value is ready for use.
type Quoter struct {
	buffer  bytes.Buffer
	encoder *json.Encoder // writes to buffer
}

// Append appends valid UTF-8 to a message as a JSON string. It fails as soon as the message exceeds
// JSONBytesMax.
func (q *Quoter) Append(message []byte, text string) ([]byte, error) {
	if q.encoder == nil {
		q.encoder = json.NewEncoder(&q.buffer)
		q.encoder.SetEscapeHTML(false)
	}
	message = append(slices.Grow(message, len(text)+len(`""}`)), '"')
	for text != "" && len(message) < JSONBytesMax {
		n := min(len(text), quotePieceBytes)
		for n < len(text) && !utf8.RuneStart(text[n]) {
			n++
		}
		q.buffer.Reset()
		_ = q.encoder.Encode(text[:n]) // a string always encodes
		quoted := q.buffer.Bytes()
		message, text = append(message, quoted[1:len(quoted)-len("\"\n")]...), text[n:]
	}
	if len(message) >= JSONBytesMax {
		return nil, errJSONTooLong
	}
	return append(message, '"'), nil
}
