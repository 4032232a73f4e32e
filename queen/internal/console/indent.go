package console

import (
	"bytes"
	"encoding/json"
	"strings"
)

// inlineBytesMax is the size up to which an inner JSON object or array stays on one line, as an Avro field usually does.
const inlineBytesMax = 72

// newLine stops indenting at jsonDepthMax. The output of json.Indent grows with the square of the depth.
func newLine(w *strings.Builder, depth int) {
	w.Grow(1 + jsonDepthMax) // doubles a full buffer, which leaves less garbage than appending
	w.WriteByte('\n')
	for range min(depth, jsonDepthMax) {
		w.WriteByte('\t')
	}
}

// indentJSON gives JSON a layout that does not depend on its spacing. It leaves other text alone.
func indentJSON(text string) string {
	var compact bytes.Buffer
	if json.Compact(&compact, []byte(text)) != nil {
		return text
	}
	text = compact.String()
	var w strings.Builder
	for i, depth, inlineEnd := 0, 0, 0; i < len(text); {
		token := firstToken(text[i:])
		if opens(token) && i > 0 && i >= inlineEnd {
			inlineEnd = i + inlineLength(text[i:])
		}
		inline := i < inlineEnd
		if closes(token) && !inline {
			depth--
			newLine(&w, depth)
		}
		w.WriteString(token)
		switch {
		case token == ":", token == "," && inline:
			w.WriteByte(' ')
		case token == ",":
			newLine(&w, depth)
		case opens(token) && !inline:
			depth++
			newLine(&w, depth)
		}
		i += len(token)
	}
	return w.String()
}

// inlineLength returns the length of the object or array at the start of text, or 0 if it needs several
// lines. Objects side by side do, so that a new field is a new line.
func inlineLength(text string) int {
	text = text[:min(len(text), inlineBytesMax)]
	for i, depth := 0, 0; i < len(text) && !strings.HasPrefix(text[i:], "[{"); {
		token := firstToken(text[i:])
		i += len(token)
		if opens(token) {
			depth++
		} else if closes(token) {
			depth--
		}
		if depth == 0 {
			return i
		}
		if token == "}" && strings.HasPrefix(text[i:], ",") {
			break
		}
	}
	return 0
}

// indentProtobuf breaks up a file that is on one line and has no comments. Other files keep their author's layout.
func indentProtobuf(text string) string {
	text = strings.TrimSpace(text)
	if strings.Contains(text, "\n") || strings.Contains(text, "//") || strings.Contains(text, "/*") {
		return text
	}
	var w strings.Builder
	for depth := 0; text != ""; {
		token := firstToken(text)
		text = text[len(token):]
		w.WriteString(token)
		switch token {
		case "{":
			depth++
		case "}":
			depth--
		case ";":
		default:
			continue
		}
		text = strings.TrimLeft(text, " \t")
		switch {
		case text == "" || strings.Contains(";,]", text[:1]):
		case text[0] == '}':
			newLine(&w, depth-1)
		default:
			newLine(&w, depth)
		}
	}
	return w.String()
}

// firstToken returns the quoted string at the start of text, or else its first byte.
func firstToken(text string) string {
	if text[0] != '"' && text[0] != '\'' {
		return text[:1]
	}
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case text[0]:
			return text[:i+1]
		}
	}
	return text
}

func opens(token string) bool  { return token == "{" || token == "[" }
func closes(token string) bool { return token == "}" || token == "]" }
