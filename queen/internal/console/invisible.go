package console

import (
	"bytes"
	"strconv"
	"strings"
	"unicode"
)

// invisible reports whether a browser would hide a character, or let it reorder the text.
func invisible(r rune) bool {
	switch r {
	case '\t', '\n', '\r':
		return false
	case '\u200b', '\u2028', '\u2029', '\u2060', '\ufeff': // but not the joiners, which emoji and some scripts need
		return true
	}
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, r)
}

// escapeInvisible writes the invisible characters of text as Go escapes.
func escapeInvisible(text string) string {
	if !strings.ContainsFunc(text, invisible) {
		return text
	}
	var b strings.Builder
	for _, r := range text {
		if invisible(r) {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// escapeInvisibleInPage applies escapeInvisible to the text between the tags of a page, so that no
// template has to. Attributes and text areas stay exact, because forms send them back. The
// templates escape every other < and >.
func escapeInvisibleInPage(page []byte) []byte {
	if !bytes.ContainsFunc(page, invisible) {
		return page
	}
	escaped := make([]byte, 0, len(page))
	for piece := range strings.SplitAfterSeq(string(page), ">") {
		text, tag, found := strings.Cut(piece, "<")
		if tag != "/textarea>" {
			text = escapeInvisible(text)
		}
		escaped = append(escaped, text...)
		if found {
			escaped = append(append(escaped, '<'), tag...)
		}
	}
	return escaped
}
