package parse

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrUTF16 reports text that has a UTF-16 byte order mark but is not valid UTF-16.
var ErrUTF16 = errors.New("the text has a UTF-16 byte order mark but is not valid UTF-16; save it as UTF-8")

// MayStartBOM reports whether c is the first byte of a byte order mark.
func MayStartBOM(c byte) bool { return c == 0xef || c >= 0xfe }

// Text returns r without its byte order mark, converted to UTF-8 if the mark announces UTF-16.
// Windows tools write both forms. Other input is passed through unchecked. Text blocks until
// the first byte is available.
func Text(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	start, err := in.Peek(1)
	if err == nil && MayStartBOM(start[0]) {
		start, err = in.Peek(3)
	}
	var rest io.Reader = in
	if err != nil { // Peek consumed the error, and a terminal reports EOF only once
		rest = io.MultiReader(io.LimitReader(in, int64(len(start))), failedReader{err})
	}
	skip := func(bom string) bool {
		found := bytes.HasPrefix(start, []byte(bom))
		if found {
			_, _ = io.CopyN(io.Discard, rest, int64(len(bom))) // already buffered
		}
		return found
	}
	switch {
	case skip("\ufeff"):
	case skip("\xff\xfe"):
		return &utf16Reader{in: bufio.NewReader(rest), order: binary.LittleEndian}
	case skip("\xfe\xff"):
		return &utf16Reader{in: bufio.NewReader(rest), order: binary.BigEndian}
	}
	return rest
}

type failedReader struct{ err error }

func (r failedReader) Read([]byte) (int, error) { return 0, r.err }

// utf16Reader converts UTF-16 to UTF-8. Unlike golang.org/x/text it rejects unpaired
// surrogates, because replacing them could make two different IDs equal.
type utf16Reader struct {
	in      *bufio.Reader
	order   binary.ByteOrder
	unit    [2]byte
	decoded bytes.Buffer
	err     error
}

func (u *utf16Reader) Read(p []byte) (int, error) {
	for u.err == nil && u.decoded.Len() < len(p) && (u.decoded.Len() == 0 || u.in.Buffered() > 0) {
		var r rune
		r, u.err = u.readRune()
		if u.err == nil {
			u.decoded.WriteRune(r)
		}
	}
	if u.decoded.Len() == 0 {
		return 0, u.err
	}
	return u.decoded.Read(p)
}

func (u *utf16Reader) readRune() (rune, error) {
	first, err := u.readUnit()
	if err != nil || !utf16.IsSurrogate(first) {
		return first, err
	}
	second, err := u.readUnit()
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if r := utf16.DecodeRune(first, second); r != utf8.RuneError {
		return r, nil
	}
	return 0, ErrUTF16
}

func (u *utf16Reader) readUnit() (rune, error) {
	switch _, err := io.ReadFull(u.in, u.unit[:]); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return 0, ErrUTF16
	case err != nil:
		return 0, err
	}
	return rune(u.order.Uint16(u.unit[:])), nil
}
