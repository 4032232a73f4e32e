package httpapi

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"strconv"
	"unicode/utf8"
)

// reader is a single-pass JSON parser. It is strict: it enforces RFC 8259, valid UTF-8 and a depth
// limit. Raw values are returned as slices of the body, so a payload keeps its large numbers,
// repeated keys, \u0000 and unpaired surrogates. Field names are case-sensitive.
//
// encoding/json is unsuitable. It matches names case-insensitively, keeps the last of two equal
// names, and scans the body twice. It also replaces an unpaired surrogate with U+FFFD, which would
// make two different ids duplicates. FuzzPushJSON checks this reader against json.Valid.
type reader struct {
	src      []byte
	pos      int
	depth    int
	depthMax int
	limits   *listLimits
	// plain is set if src has no backslash and no control character, not even as white space. Every
	// string then ends at the next quote, which allows a fast path.
	plain bool
}

// newReader returns a reader for src, or an error if src is not valid UTF-8.
func newReader(src []byte, depthMax int) (*reader, error) {
	ascii, controls := survey(src)
	if !ascii && !utf8.Valid(src) {
		at := 0
		for at < len(src) {
			r, n := utf8.DecodeRune(src[at:])
			if r == utf8.RuneError && n == 1 {
				break
			}
			at += n
		}
		return nil, &bodyError{fatal: true, at: at, what: "invalid UTF-8"}
	}
	return &reader{src: src, depthMax: depthMax, plain: !controls && bytes.IndexByte(src, '\\') < 0}, nil
}

// nested returns a reader for a raw value of r.
func (r *reader) nested(text []byte) *reader {
	return &reader{src: text, depthMax: r.depthMax, limits: r.limits}
}

// survey reports whether b is all ASCII, and whether it contains a byte below 0x20.
func survey(b []byte) (ascii, controls bool) {
	const ones, tops = 0x0101010101010101, 0x8080808080808080
	var top, low uint64
	for ; len(b) >= 8; b = b[8:] {
		w := binary.LittleEndian.Uint64(b)
		top |= w
		low |= (w - ones*0x20) &^ w
	}
	for _, c := range b {
		top |= uint64(c)
		controls = controls || c < 0x20
	}
	return top&tops == 0, controls || low&tops != 0
}

func (r *reader) fail(what string) error {
	return &bodyError{fatal: true, at: r.pos, what: what}
}

// next skips white space and returns the next byte without consuming it, or 0 at the end.
func (r *reader) next() byte {
	for r.pos < len(r.src) {
		switch c := r.src[r.pos]; c {
		case ' ', '\t', '\n', '\r':
			r.pos++
		default:
			return c
		}
	}
	return 0
}

// end returns an error if anything but white space remains.
func (r *reader) end() error {
	r.next()
	if r.pos < len(r.src) {
		return r.fail("text after the value")
	}
	return nil
}

func (r *reader) enter() error {
	r.depth++
	if r.depth > r.depthMax {
		return r.fail("nested deeper than " + strconv.Itoa(r.depthMax))
	}
	r.pos++
	return nil
}

// object reads an object with known field names and calls each for every field. each must consume
// the field's value. The name is valid only during the call. An unpaired surrogate in it becomes
// U+FFFD, so that it matches no known field.
func (r *reader) object(each func(name []byte) error) error { return r.members(false, each) }

// dictionary is object for names that the client chooses. Like str, it refuses an unpaired surrogate.
func (r *reader) dictionary(each func(name []byte) error) error { return r.members(true, each) }

func (r *reader) members(exactNames bool, each func(name []byte) error) error {
	if r.next() != '{' {
		return r.mistyped("an object")
	}
	if err := r.enter(); err != nil {
		return err
	}
	if r.next() == '}' {
		r.pos++
		r.depth--
		return nil
	}
	for i := 0; ; i++ {
		name, escaped, err := r.rawName()
		if err == nil && exactNames {
			err = r.limits.count()
		}
		if err != nil {
			return err
		}
		if escaped {
			var ok bool
			name, ok = unescape(name)
			if !ok && exactNames {
				return under(show(name), unpairedSurrogate())
			}
		}
		if err := each(name); err != nil {
			return under(show(name), err)
		}
		if err := r.limits.checkLength(i); err != nil {
			return err
		}
		switch r.next() {
		case ',':
			r.pos++
		case '}':
			r.pos++
			r.depth--
			return nil
		default:
			return r.fail("',' or '}' was expected")
		}
	}
}

// array reads an array and calls each for every element. each must consume the element.
func (r *reader) array(each func(i int) error) error {
	if r.next() != '[' {
		return r.mistyped("an array")
	}
	if err := r.enter(); err != nil {
		return err
	}
	if r.next() == ']' {
		r.pos++
		r.depth--
		return nil
	}
	for i := 0; ; i++ {
		if err := each(i); err != nil {
			return under("["+strconv.Itoa(i)+"]", err)
		}
		if err := cmp.Or(r.limits.checkLength(i), r.limits.count()); err != nil {
			return err
		}
		switch r.next() {
		case ',':
			r.pos++
		case ']':
			r.pos++
			r.depth--
			return nil
		default:
			return r.fail("',' or ']' was expected")
		}
	}
}

// mistyped consumes a value of the wrong type and returns an error that names the expected type.
func (r *reader) mistyped(want string) error {
	if _, err := r.raw(); err != nil {
		return err
	}
	return refuse("", "must be %s", want)
}

// raw reads any value and returns exactly its bytes.
func (r *reader) raw() ([]byte, error) {
	c := r.next()
	start := r.pos
	var err error
	switch c {
	case '{', '[':
		err = r.skip(c == '{')
	case '"':
		_, _, err = r.rawString()
	case 't':
		err = r.word("true")
	case 'f':
		err = r.word("false")
	case 'n':
		err = r.word("null")
	case 0:
		err = r.fail("a value was expected")
	default:
		err = r.number()
	}
	if err != nil {
		return nil, err
	}
	return r.src[start:r.pos], nil
}

// skip validates and consumes an object or array. Payloads go through here, so for speed it uses no
// callbacks and tracks no error path.
func (r *reader) skip(object bool) error {
	if err := r.enter(); err != nil {
		return err
	}
	end := byte(']')
	if object {
		end = '}'
	}
	if r.next() == end {
		r.pos++
		r.depth--
		return nil
	}
	for {
		if object {
			if _, _, err := r.rawName(); err != nil {
				return err
			}
		}
		if _, err := r.raw(); err != nil {
			return err
		}
		switch r.next() {
		case ',':
			r.pos++
		case end:
			r.pos++
			r.depth--
			return nil
		default:
			return r.fail("',' or '" + string(end) + "' was expected")
		}
	}
}

// rawName reads a field name and the colon after it.
func (r *reader) rawName() (raw []byte, escaped bool, err error) {
	if r.next() != '"' {
		return nil, false, r.fail("a quoted field name was expected")
	}
	raw, escaped, err = r.rawString()
	if err != nil {
		return nil, false, err
	}
	if r.next() != ':' {
		return nil, false, r.fail("':' was expected")
	}
	r.pos++
	return raw, escaped, nil
}

func (r *reader) word(w string) error {
	if !bytes.HasPrefix(r.src[r.pos:], []byte(w)) {
		return r.fail("a value was expected")
	}
	r.pos += len(w)
	return nil
}

// number reads a number of the JSON grammar.
func (r *reader) number() error {
	if r.at('-') {
		r.pos++
	}
	switch {
	case r.at('0'):
		r.pos++
	case r.digits() == 0:
		return r.fail("a value was expected")
	}
	if r.at('.') {
		r.pos++
		if r.digits() == 0 {
			return r.fail("a digit was expected")
		}
	}
	if r.at('e') || r.at('E') {
		r.pos++
		if r.at('+') || r.at('-') {
			r.pos++
		}
		if r.digits() == 0 {
			return r.fail("a digit was expected")
		}
	}
	return nil
}

func (r *reader) at(c byte) bool { return r.pos < len(r.src) && r.src[r.pos] == c }

func (r *reader) digits() int {
	start := r.pos
	for r.pos < len(r.src) && r.src[r.pos]-'0' <= 9 {
		r.pos++
	}
	return r.pos - start
}

// skipNull consumes the next value if it is null, and reports whether it was.
func (r *reader) skipNull() bool { return r.next() == 'n' && r.word("null") == nil }

// boolean reads true or false.
func (r *reader) boolean() (bool, error) {
	switch r.next() {
	case 't':
		return true, r.word("true")
	case 'f':
		return false, r.word("false")
	}
	return false, r.mistyped("true or false")
}

// integer reads a whole number between lo and hi, written without a fraction or
// an exponent.
func (r *reader) integer(lo, hi int64) (int64, error) {
	switch c := r.next(); {
	case c == '-' || c-'0' <= 9:
	default:
		return 0, r.mistyped("a whole number")
	}
	text, err := r.raw()
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || n < lo || n > hi {
		return 0, refuse("", "must be a whole number from %d to %d", lo, hi)
	}
	return n, nil
}

// isJSON reports whether a stored value is valid JSON that a response can embed unchanged.
func isJSON(value []byte, depthMax int) bool {
	if !utf8.Valid(value) {
		return false
	}
	r := reader{src: value, depthMax: depthMax}
	if _, err := r.raw(); err != nil {
		return false
	}
	return r.end() == nil
}

func unknownName(r *reader) error {
	if _, err := r.raw(); err != nil {
		return err
	}
	return refuse("unknown_field", notKnown)
}

func repeated() error { return refuse("", "is given twice") }

func unpairedSurrogate() error {
	return refuse("", `contains an unpaired surrogate (\ud800 to \udfff)`)
}
