// Package secret keeps the passwords of URLs and connection strings out of messages. Give
// [NewWriter] the arguments and variables of a command, and write its errors and its log there.
//
// It does not parse URLs, because those that cause errors are often malformed.
package secret

import (
	"io"
	"regexp"
	"strconv"
	"strings"
)

// Each pattern captures the text that precedes a password, and the password.
var (
	// inURL ends at the last @, because the password may have an unencoded one.
	inURL = regexp.MustCompile(`(?s):/(/[^:/\s]*:)(.+)@`)
	// inParameter ends at the next parameter, or with the text.
	inParameter = regexp.MustCompile(`(?is)(?:^|[\s?&;=])((?:ssl)?(?:password|pwd)\s*=\s*'?)(.+?)(?:[\s&;]\w+=|$)`)
	// inAddress needs a port, which tells it from a principal such as User:ann@example.com.
	inAddress = regexp.MustCompile(`(?s)(?:^|=)([\w.-]+:)([^/].*)@[\w.:\[\]-]+:\d`)
	// inQuery finds the other credentials that URLs carry.
	inQuery = regexp.MustCompile(`(?i)[?&]([\w-]*(?:key|secret|token|sig|signature)=)([^&]+)`)
)

// In reports whether text is a URL or a connection string with a password.
func In(text string) bool { return inURL.MatchString(text) || inParameter.MatchString(text) }

// password is found in a message by the text before it. So a password such as "postgres" does not
// hide that word elsewhere, which would also give it away.
type password struct {
	before    string
	spellings []string
}

// Writer replaces passwords with ***. Each Write must be a whole message.
type Writer struct {
	w         io.Writer
	passwords []password
}

// NewWriter returns a writer that hides the passwords that occur in the inputs.
func NewWriter(w io.Writer, inputs []string) *Writer {
	out := &Writer{w: w}
	for _, input := range inputs {
		for _, pattern := range []*regexp.Regexp{inURL, inParameter, inAddress, inQuery} {
			for _, m := range pattern.FindAllStringSubmatch(input, -1) {
				// An error may quote the input, and the log may quote the error.
				out.passwords = append(out.passwords, password{m[1], []string{m[2], quoted(m[2]), quoted(quoted(m[2]))}})
			}
		}
	}
	return out
}

func quoted(s string) string {
	s = strconv.Quote(s)
	return s[1 : len(s)-1]
}

// Write implements io.Writer.
func (w *Writer) Write(b []byte) (int, error) {
	if _, err := io.WriteString(w.w, w.Hide(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Hide returns a message without the passwords.
func (w *Writer) Hide(message string) string {
	for _, p := range w.passwords {
		parts := strings.SplitAfter(message, p.before)
		for i, part := range parts[1:] {
			if n := p.lengthAtStartOf(part); n > 0 {
				parts[i+1] = "***" + part[n:]
			}
		}
		message = strings.Join(parts, "")
	}
	return message
}

// matchMin is the shortest part of a password that is taken for more than a coincidence.
const matchMin = 3

// lengthAtStartOf returns how much of the password begins text. A message may have cut it short.
func (p password) lengthAtStartOf(text string) (longest int) {
	for _, s := range p.spellings {
		n := 0
		for n < min(len(s), len(text)) && s[n] == text[n] {
			n++
		}
		if n >= min(len(s), matchMin) {
			longest = max(longest, n)
		}
	}
	return longest
}
