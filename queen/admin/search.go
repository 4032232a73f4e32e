package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"queenmq/queen/internal/registry/format"
	"queenmq/queen/queentype"
)

// Decoder returns the text of an encoded key or value, or nil. Searches cover that text too.
// header is the value of the header that names the schema of data, or nil.
type Decoder func(ctx context.Context, header, data []byte) []byte

// searchText is the text of a search. It matches stored data, and the forms in which the console shows that.
type searchText struct {
	plain  []byte   // in lower case
	loose  []byte   // normalized; nil if the text has no space, punctuation or escape
	words  [][]byte // of loose; data that lacks one need not be normalized
	binary []byte   // the bytes that the text spells in hex, or nil
}

// newSearchText ignores what copying adds: spaces around the text, and the ellipsis of a shortened value.
func newSearchText(text string) searchText {
	text = cmp.Or(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), "…")), text)
	t := searchText{plain: []byte(strings.ToLower(text)), binary: parseHex(text)}
	if strings.ContainsAny(text, spaces+punctuation+`\`) {
		t.loose = normalize([]byte(text))
		t.words = bytes.FieldsFunc(t.loose, func(r rune) bool { return strings.ContainsRune(spaces+punctuation, r) })
	}
	return t
}

// inMessage searches the key, id, value and headers. decode may be nil.
func (t searchText) inMessage(ctx context.Context, m *queentype.StoredMessage, decode Decoder) bool {
	inDecoded := func(header string, data []byte) bool {
		return t.in(decode(ctx, format.LastHeader(m.Headers, header), data))
	}
	return len(t.plain) == 0 || t.in(m.Key) || t.in(m.TransactionID) || t.in(m.Value) || slices.ContainsFunc(m.Headers, t.inHeader) ||
		decode != nil && (inDecoded(format.KeyHeader, m.Key) || inDecoded(format.ValueHeader, m.Value))
}

// inHeader also finds the name and the value together, with or without a colon between them.
func (t searchText) inHeader(h queentype.Header) bool {
	shown := format.DescribeFrame(h.Key, h.Value)
	if found := t.in([]byte(h.Key)) || t.in(h.Value) || t.in([]byte(shown)); found || t.loose == nil {
		return found
	}
	if shown == "" && !IsText(h.Value) {
		shown = "0x" + hex.EncodeToString(h.Value)
	}
	shown = cmp.Or(shown, string(h.Value))
	return t.in([]byte(h.Key+": "+shown)) || t.in([]byte(h.Key+" "+shown))
}

// in searches data as it is, as bytes, with its escapes resolved, and without its layout.
func (t searchText) in(data []byte) bool {
	lower := bytes.ToLower(data)
	if bytes.Contains(lower, t.plain) || t.binary != nil && bytes.Contains(data, t.binary) && !IsText(data) {
		return true
	}
	if bytes.IndexByte(data, '\\') >= 0 {
		lower = bytes.ToLower(unescapeJSON(data))
		if bytes.Contains(lower, t.plain) {
			return true
		}
	}
	lacks := func(word []byte) bool { return !bytes.Contains(lower, word) }
	return t.loose != nil && !slices.ContainsFunc(t.words, lacks) && bytes.Contains(normalize(data), t.loose)
}

// The white space and the punctuation of JSON.
const spaces, punctuation = " \t\r\n", "{}[]:,"

// normalize gives the same result for stored text and for a copy from a page, which may be indented or on one line.
// It drops white space beside punctuation, and reduces the rest to single spaces. It does so within strings too,
// because a copy can begin anywhere.
func normalize(data []byte) []byte {
	text := make([]byte, 0, len(data))
	afterPunctuation, afterSpace := false, false
	for _, b := range data {
		switch b {
		case ' ', '\t', '\r', '\n':
			if !afterPunctuation && !afterSpace {
				text, afterSpace = append(text, ' '), true
			}
		case '{', '}', '[', ']', ':', ',':
			if afterSpace {
				text = text[:len(text)-1]
			}
			text, afterPunctuation, afterSpace = append(text, b), true, false
		default:
			text, afterPunctuation, afterSpace = append(text, b), false, false
		}
	}
	return bytes.ToLower(unescapeJSON(text))
}

// hexText matches bytes as in 0x01fe or 01 fe. hexDumpMargins matches the offsets and characters in lines of [hex.Dump].
var (
	hexText        = regexp.MustCompile(`^(?i)(?:0x((?:[0-9a-f]{2})+)|([0-9a-f]{2}(?:\s+[0-9a-f]{2})+))$`)
	hexDumpMargins = regexp.MustCompile(`\|.{1,16}\|(\s*[0-9a-f]{8}\s|$)|^[0-9a-f]{8}\s`)
)

// parseHex returns nil unless text spells bytes.
func parseHex(text string) []byte {
	m := hexText.FindStringSubmatch(strings.TrimSpace(hexDumpMargins.ReplaceAllString(text, " ")))
	if m == nil {
		return nil
	}
	data, _ := hex.DecodeString(strings.Join(strings.Fields(m[1]+m[2]), ""))
	return data
}

// IsText reports whether data is shown as text, and not in hex.
func IsText(data []byte) bool {
	return utf8.Valid(data) && !bytes.ContainsFunc(data, func(r rune) bool { return r < '\t' })
}

// ParseShown returns the bytes of a key or an id that the console shows as text: in hex, or with escapes.
func ParseShown(text string) []byte {
	if data := parseHex(text); !IsText(data) {
		return data
	}
	return unescapeJSON([]byte(text))
}

// unescapeJSON needs no valid JSON, so it also serves JSON inside other data. It also resolves the escapes
// in which the console shows control characters.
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
	if i := strings.IndexByte(`"\/bfnrtv`, data[1]); i >= 0 {
		return rune("\"\\/\b\f\n\r\t\v"[i]), 2
	}
	if data[1] == 'x' && len(data) >= 4 {
		if code, err := strconv.ParseUint(string(data[2:4]), 16, 7); err == nil {
			return rune(code), 4
		}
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
