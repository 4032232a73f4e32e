package admin

import (
	"bytes"
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"queenmq/queen/internal/registry/format"
	"queenmq/queen/queentype"
)

// Decoder returns the text of an encoded key or value, or nil. Searches cover that text too.
// header is the value of the header that names the schema of data, or nil.
type Decoder func(ctx context.Context, header, data []byte) []byte

// searchText is the text of a search, in lower case.
type searchText []byte

func newSearchText(text string) searchText { return searchText(strings.ToLower(text)) }

// inMessage searches the key, id, value and headers. decode may be nil.
func (t searchText) inMessage(ctx context.Context, m *queentype.StoredMessage, decode Decoder) bool {
	inDecoded := func(header string, data []byte) bool {
		return t.in(decode(ctx, format.LastHeader(m.Headers, header), data))
	}
	return len(t) == 0 || t.in(m.Key) || t.in(m.TransactionID) || t.in(m.Value) ||
		slices.ContainsFunc(m.Headers, func(h queentype.Header) bool { return t.in([]byte(h.Key)) || t.in(h.Value) }) ||
		decode != nil && (inDecoded(format.KeyHeader, m.Key) || inDecoded(format.ValueHeader, m.Value))
}

// in searches data as it is, and with its JSON escapes resolved.
func (t searchText) in(data []byte) bool {
	has := func(b []byte) bool { return bytes.Contains(bytes.ToLower(b), t) }
	return has(data) || bytes.IndexByte(data, '\\') >= 0 && has(unescapeJSON(data))
}

// unescapeJSON needs no valid JSON, so it also serves JSON inside other data.
func unescapeJSON(data []byte) []byte {
	text := make([]byte, 0, len(data))
	for {
		i := bytes.IndexByte(data, '\\')
		if i < 0 || i == len(data)-1 {
			return append(text, data...)
		}
		r, size := firstEscape(data[i:])
		text, data = utf8.AppendRune(append(text, data[:i]...), r), data[i+size:]
	}
}

// firstEscape decodes the escape at the start of data. An invalid one is just its backslash.
func firstEscape(data []byte) (r rune, size int) {
	if i := strings.IndexByte(`"\/bfnrt`, data[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	r = codeUnit(data)
	if r < 0 {
		return '\\', 1
	}
	if pair := utf16.DecodeRune(r, codeUnit(data[6:])); pair != utf8.RuneError {
		return pair, 12
	}
	return r, 6
}

// codeUnit decodes \uXXXX at the start of data, or returns -1.
func codeUnit(data []byte) rune {
	var unit [2]byte
	if len(data) < 6 || data[0] != '\\' || data[1] != 'u' {
		return -1
	}
	if _, err := hex.Decode(unit[:], data[2:6]); err != nil {
		return -1
	}
	return rune(unit[0])<<8 | rune(unit[1])
}
