// Package terminal makes untrusted text safe to print. Pass anything that came from a
// user or a broker through Escape, EscapeLines or EscapeJSON before showing it, so that
// it cannot inject terminal escape sequences.
package terminal

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"golang.org/x/sys/unix"
)

// Escape replaces control characters (including C1), bidirectional overrides, other
// unprintable characters and invalid UTF-8 with Go escape sequences.
func Escape(s string) string {
	return escapeRunes(s, func(b *strings.Builder, r rune, raw string) {
		if r == utf8.RuneError && len(raw) == 1 {
			fmt.Fprintf(b, `\x%02x`, raw[0])
			return
		}
		quoted := strconv.QuoteRuneToASCII(r)
		b.WriteString(quoted[1 : len(quoted)-1])
	})
}

// EscapeLines is like Escape but preserves newlines.
func EscapeLines(s string) string {
	lines := strings.Split(s, "\n")
	for i, l := range lines {
		lines[i] = Escape(l)
	}
	return strings.Join(lines, "\n")
}

// EscapeJSON is like EscapeLines but uses JSON escapes. The result is valid JSON as long as
// s is indented only with spaces and newlines.
func EscapeJSON(s string) string {
	return escapeRunes(s, func(b *strings.Builder, r rune, raw string) {
		switch {
		case r == '\n':
			b.WriteByte('\n')
		case r == utf8.RuneError && len(raw) == 1:
			b.WriteString(`\ufffd`)
		case r > 0xffff:
			hi, lo := (r-0x10000)>>10+0xd800, (r-0x10000)&0x3ff+0xdc00
			fmt.Fprintf(b, `\u%04x\u%04x`, hi, lo)
		default:
			fmt.Fprintf(b, `\u%04x`, r)
		}
	})
}

// escapeRunes copies s, calling escape for each unprintable rune or invalid byte.
func escapeRunes(s string, escape func(b *strings.Builder, r rune, raw string)) string {
	var b strings.Builder
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		if unicode.IsPrint(r) && (r != utf8.RuneError || n > 1) {
			b.WriteString(s[:n])
		} else {
			escape(&b, r, s[:n])
		}
		s = s[n:]
	}
	return b.String()
}

// Interactive reports whether both streams are terminals, so that a person can answer a question. Unlike Is, it rules out /dev/null.
func Interactive(in io.Reader, out io.Writer) bool {
	for _, stream := range []any{in, out} {
		f, ok := stream.(*os.File)
		if !ok {
			return false
		}
		if _, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ); err != nil {
			return false
		}
	}
	return true
}

// Is reports whether w is a terminal or another character device.
func Is(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// ByteSize formats a number of bytes for people, such as "1.5 GiB". A negative number counts as 0.
func ByteSize(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
