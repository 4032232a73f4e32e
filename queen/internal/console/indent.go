package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"iter"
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
	return layOutProtobuf(text)
}

// layOutProtobuf gives a file a layout that depends only on its tokens. Each statement and comment gets a line.
func layOutProtobuf(text string) string {
	var w strings.Builder
	var previous string
	depth := 0
	for token := range protobufTokens(text) {
		if token == "}" {
			depth--
		}
		switch {
		case previous == "":
		case isComment(previous), isComment(token):
			newLine(&w, depth)
		case token == ";", token == ",", token == "]", previous == "{" && token == "}":
		case previous == ";", previous == "{", previous == "}", token == "}":
			newLine(&w, depth)
		case !strings.Contains("([<", previous) && !strings.Contains(")<>:", token):
			w.WriteByte(' ')
		}
		if token == "{" {
			depth++
		}
		w.WriteString(token)
		previous = token
	}
	return w.String()
}

// protobufTokens yields names, numbers, strings, punctuation and comments, without white space.
func protobufTokens(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for {
			text = strings.TrimSpace(text)
			if text == "" {
				return
			}
			var end int
			switch {
			case strings.HasPrefix(text, "//"):
				end = strings.IndexByte(text, '\n')
			case strings.HasPrefix(text, "/*"):
				comment, _, _ := strings.Cut(text[2:], "*/")
				end = min(len(comment)+4, len(text))
			default:
				end = cmp.Or(strings.IndexAny(text, " \t\r\n\"'/;,:=(){}[]<>"), len(firstToken(text)))
			}
			if end < 0 {
				end = len(text)
			}
			token := text[:end]
			if isComment(token) {
				token = withoutIndentation(token)
			}
			if !yield(token) {
				return
			}
			text = text[end:]
		}
	}
}

func isComment(token string) bool {
	return strings.HasPrefix(token, "//") || strings.HasPrefix(token, "/*")
}

// withoutIndentation trims each line, and drops the empty ones.
func withoutIndentation(text string) string {
	var w strings.Builder
	for line := range strings.Lines(text) {
		if trimmed := strings.TrimSpace(line); trimmed != "" {
			w.WriteString(trimmed)
			w.WriteByte('\n')
		}
	}
	return strings.TrimSuffix(w.String(), "\n")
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
