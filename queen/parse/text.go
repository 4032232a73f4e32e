package parse

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrUTF16 reports text that has a UTF-16 byte order mark but is not valid UTF-16.
var ErrUTF16 = errors.New("the text has a UTF-16 byte order mark but is not valid UTF-16; save it as UTF-8")

// MayStartBOM reports whether c is the first byte of a byte order mark.
func MayStartBOM(c byte) bool { return c == 0xef || c >= 0xfe }

// Text returns r without its byte order mark, converted to UTF-8 if the mark announces UTF-16.
// Windows tools write both forms. Other input is passed through unchecked. Text blocks until
// the first byte is available.
func Text(r io.Reader) io.Reader {
	in := bufio.NewReader(transform.NewReader(r, transform.Nop)) // repeats an error that Peek consumes
	if first, err := in.Peek(1); err != nil || !MayStartBOM(first[0]) {
		return in // BOMOverride waits for three bytes, which would hold back a short first line
	}
	mark, _ := in.Peek(2)
	return transform.NewReader(in, lossless{unicode.BOMOverride(transform.Nop), replacementUnits[string(mark)]})
}

// replacementUnits maps a UTF-16 byte order mark to U+FFFD in that byte order.
var replacementUnits = map[string]string{"\xff\xfe": "\xfd\xff", "\xfe\xff": "\xff\xfd"}

// lossless fails where a UTF-16 decoder writes a U+FFFD that the input does not have. Replacing
// invalid text could make two different IDs equal.
type lossless struct {
	transform.Transformer
	replacementUnit string // empty unless the input is UTF-16
}

func (l lossless) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = l.Transformer.Transform(dst, src, atEOF)
	replaced := bytes.Count(dst[:nDst], []byte("\ufffd"))
	if replaced == 0 || l.replacementUnit == "" {
		return nDst, nSrc, err
	}
	for unit := range slices.Chunk(src[:nSrc], 2) {
		if string(unit) == l.replacementUnit {
			replaced--
		}
	}
	if replaced > 0 {
		return bytes.Index(dst, []byte("\ufffd")), nSrc, ErrUTF16
	}
	return nDst, nSrc, err
}
