package cli

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// show prints a response as JSON or as the table t, according to --output.
func (c *clientFlags) show(env *command.Env, response []byte, t *table) error {
	if c.wantsJSON(env) {
		return writeJSON(env, response)
	}
	_, err := io.WriteString(env.Stdout, t.textFor(env))
	return err
}

func (c *clientFlags) wantsJSON(env *command.Env) bool {
	return env.WantsJSON(c.Output)
}

// notice prints a remark on stderr.
func notice(env *command.Env, format string, args ...any) {
	fmt.Fprintln(env.Stderr, "queen:", terminal.Escape(fmt.Sprintf(format, args...)))
}

// warn prints the field "warning" of a response on stderr.
func warn(env *command.Env, warning string) {
	for line := range strings.Lines(warning) {
		notice(env, "%s", strings.TrimSuffix(line, "\n"))
	}
}

// warnOfExisting prints how an existing queue differs from the request that failed with err.
func warnOfExisting(env *command.Env, err error) {
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		warn(env, refusal.Warning)
	}
}

// writeJSON prints JSON unchanged, except that on a terminal it is indented and escaped.
func writeJSON(env *command.Env, text []byte) error {
	if env.Terminal {
		var b bytes.Buffer
		if json.Indent(&b, text, "", "  ") == nil {
			text = []byte(terminal.EscapeJSON(b.String()))
		}
	}
	_, err := env.Stdout.Write(append(bytes.TrimRight(text, "\n"), '\n'))
	return err
}

// excerpt truncates and quotes s for use in an error message.
func excerpt(s string) string { return strconv.Quote(truncate(s, cellMax)) }

func truncate(s string, runes int) string {
	if utf8.RuneCountInString(s) <= runes {
		return s
	}
	return string([]rune(s)[:runes-1]) + "…"
}

// errorCell shows the first and the last line of an error, because a traceback may name the cause in either.
func errorCell(text string) string {
	text = strings.TrimSpace(text)
	first, rest, several := strings.Cut(text, "\n")
	if several {
		last := " … " + strings.TrimSpace(rest[strings.LastIndexByte(rest, '\n')+1:])
		text = truncate(strings.TrimSpace(first), max(cellMax, errorCellMax-utf8.RuneCountInString(last))) + last
	}
	return truncate(orDash(&text), errorCellMax)
}

// valueCell shows a message's value: JSON and text unchanged, and other bytes in base64.
func valueCell(m *api.Message) string {
	switch {
	case m.Tombstone:
		return "(tombstone)"
	case !utf8.Valid(m.DataBase64):
		return base64Cell(m.DataBase64)
	case m.DataBase64 != nil:
		return string(m.DataBase64)
	}
	return string(m.Data)
}

// keyCell shows a message's key, as text or in base64.
func keyCell(text *string, binary []byte) string {
	if len(binary) > 0 {
		return base64Cell(binary)
	}
	return orDash(text)
}

// idCell shows a transaction ID, as text or in base64.
func idCell(text *string, binary []byte) string {
	if text != nil {
		return *text
	}
	return base64Cell(binary)
}

func base64Cell(b []byte) string { return "base64:" + base64.StdEncoding.EncodeToString(b) }

// addMessage adds a row that ends with the transaction ID, the key and the value of m.
func (t *table) addMessage(m *api.Message, cells ...string) {
	t.add(append(cells, idCell(m.TransactionID, m.TransactionIDBase64), keyCell(m.Key, m.KeyBase64), valueCell(m))...)
}

func timeCell(t *api.Time) string {
	if t == nil {
		return "-"
	}
	return t.String()
}

// orZero returns *p, or the zero value if p is nil.
func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func itoa[T int | int64](n T) string { return strconv.FormatInt(int64(n), 10) }

// orDash returns *s, or "-" if it is nil or empty.
func orDash(s *string) string {
	if s == nil || *s == "" {
		return "-"
	}
	return *s
}

// progressBar redraws one line of a terminal. A nil progressBar draws nothing.
type progressBar struct {
	w     io.Writer
	total int // 0 if unknown
	unit  string
}

func (p *progressBar) update(done int) {
	const width = 30
	switch {
	case p == nil:
	case done > p.total || p.total == 0:
		fmt.Fprintf(p.w, "\r%d %s", done, p.unit)
	default:
		fmt.Fprintf(p.w, "\r[%-*s] %3d%%  %d of %d %s", width, strings.Repeat("=", width*done/p.total), 100*done/p.total, done, p.total, p.unit)
	}
}

func (p *progressBar) clear() {
	if p != nil {
		fmt.Fprint(p.w, "\r\x1b[K")
	}
}
