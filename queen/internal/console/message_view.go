package console

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"queenmq/queen/admin"
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/queentype"
)

// How much of a message a page shows. The download has the whole value.
const (
	previewBytes = 200
	fieldBytes   = 512
	valueBytes   = 32 << 10
	hexDumpBytes = 1 << 10
	headersShown = 50
	jsonDepthMax = 32 // indentation grows with the square of the depth
)

// messageView is a message as plain text, which the templates escape.
type messageView struct {
	Partition              string
	Offset                 int64
	Timestamp, CreatedAt   time.Time
	Key, TransactionID     string
	IDGenerated            bool // the client gave no id
	KeySchema, ValueSchema *schemaNote
	Headers                [][2]string
	HeadersOmitted         int
	Preview, Value         string
	Format                 string // JSON, text, binary or tombstone
	Bytes                  int64
	Truncated              bool
	Download               string
	Job                    string // URL of its job; may be empty
	Scheduled              bool   // a timer's message, which has no offset or timestamp yet
}

func viewMessage(topic string, m queentype.StoredMessage) messageView {
	v := messageView{
		Partition: m.Partition, Offset: m.Offset, Timestamp: m.Timestamp, CreatedAt: m.CreatedAt,
		Key: showName(m.Key), TransactionID: showName(m.TransactionID),
		IDGenerated:    string(m.TransactionID) == m.ID.String(),
		HeadersOmitted: max(len(m.Headers)-headersShown, 0),
		Preview:        excerpt(m.Value, previewBytes), Bytes: int64(len(m.Value)),
		Download: link("/topic/value", "topic", topic, "partition", m.Partition, "offset", m.Offset),
		Job:      link("/topic/job", "topic", topic, "partition", m.Partition, "offset", m.Offset),
	}
	for _, h := range m.Headers[:len(m.Headers)-v.HeadersOmitted] {
		v.Headers = append(v.Headers, [2]string{excerpt([]byte(h.Key), fieldBytes), cmp.Or(format.DescribeFrame(h.Key, h.Value), excerpt(h.Value, fieldBytes))})
	}
	var indented bytes.Buffer
	switch {
	case m.Value == nil:
		v.Format = "tombstone"
	case !admin.IsText(m.Value):
		v.Format, v.Value, v.Truncated = "binary", hex.Dump(m.Value[:min(len(m.Value), hexDumpBytes)]), len(m.Value) > hexDumpBytes
	case len(m.Value) <= valueBytes && shallow(m.Value) && json.Indent(&indented, m.Value, "", "  ") == nil:
		v.Format, v.Value, v.Truncated = "JSON", excerpt(indented.Bytes(), 2*valueBytes), indented.Len() > 2*valueBytes
	default:
		v.Format, v.Value, v.Truncated = "text", excerpt(m.Value, valueBytes), len(m.Value) > valueBytes
	}
	return v
}

// shallow reports whether JSON text nests at most jsonDepthMax levels.
func shallow(text []byte) bool {
	depth, quoted := 0, false
	for i := 0; i < len(text) && depth <= jsonDepthMax; i++ {
		switch b := text[i]; {
		case b == '\\':
			i++
		case b == '"':
			quoted = !quoted
		case !quoted && (b == '{' || b == '['):
			depth++
		case !quoted && (b == '}' || b == ']'):
			depth--
		}
	}
	return depth <= jsonDepthMax
}

// markSpaces writes white space at the ends of a name as escapes, because a browser would hide it.
func markSpaces(name string) string {
	escape := func(spaces string) string {
		return strings.ReplaceAll(strings.Trim(strconv.QuoteToASCII(spaces), `"`), " ", `\x20`)
	}
	rest := strings.TrimLeftFunc(name, unicode.IsSpace)
	inner := strings.TrimRightFunc(rest, unicode.IsSpace)
	return escape(name[:len(name)-len(rest)]) + inner + escape(rest[len(inner):])
}

// Shown is showName for templates.
func (*request) Shown(name string) string { return showName(name) }

// showName returns a key, an id or a partition's name as pages show it.
func showName[T string | []byte](name T) string { return markSpaces(excerpt([]byte(name), fieldBytes)) }

// excerpt returns the start of b as text, or in hex if it is binary. Characters that would
// be invisible or reorder the text are written as escapes.
func excerpt(b []byte, limit int) string {
	var s strings.Builder
	if !admin.IsText(b) {
		fmt.Fprintf(&s, "0x%.*x", limit, b)
		b = b[min(len(b), limit):]
	}
	for len(b) > 0 && s.Len() < limit {
		r, size := utf8.DecodeRune(b)
		if invisible(r) {
			s.WriteString(escapeInvisible(string(r)))
		} else {
			s.WriteRune(r)
		}
		b = b[size:]
	}
	if len(b) > 0 {
		s.WriteString("…")
	}
	return s.String()
}
