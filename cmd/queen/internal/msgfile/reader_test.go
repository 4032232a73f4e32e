package msgfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
)

func readAll(input string, format Format) (messages []string, err error) {
	for r := NewReader(strings.NewReader(input), format); ; {
		m, err := r.Next()
		if errors.Is(err, io.EOF) {
			return messages, nil
		} else if err != nil {
			return messages, fmt.Errorf("line %d: %w", r.Line(), err)
		}
		messages = append(messages, string(m))
	}
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	f := func(format Format, input string, want ...string) {
		t.Helper()
		if got, err := readAll(input, format); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v; want %q", input, got, err, want)
		}
	}
	const a, b = `{"n":1.00,"s":"é <}\" \\"}`, `[1,2]`
	const pretty = "{\r\n  \"n\": 1.00,\r\n  \"s\": \"é <}\\\" \\\\\"\r\n}"
	wide := []byte("\xff\xfe")
	for _, r := range a + "\r\n" + b {
		wide = append(wide, byte(r), 0)
	}
	for _, input := range []string{
		a + "\n" + b, "\n" + a + " \n\t\n" + b + "\n\n", "\ufeff" + a + "\r\n\ufeff" + b + "\r\n\x1a", a + "\r" + b + "\r",
		pretty + "\n[\n1,\n2\n]\n", string(wide), strings.ReplaceAll(pretty, "\n", "") + "\r" + b,
	} {
		f(JSON, input, a, b)
	}
	f(JSON, `{"n": 1}`, `{"n": 1}`)
	f(JSON, "\ufeff\r\n")
	f(JSONArray, "\ufeff[\n"+pretty+",\n"+b+", 3\n]\n", a, b, "3")
	f(JSONArray, "[ ]")
	f(Lines, "\ufeffa\r\n\r\nb", "a", "", "b")
	f(Lines, "a\rb\rc\r", "a", "b", "c")
	f(Lines, "a\r\rb", "a", "", "b")
	f(Lines, strings.Repeat("ab\r", 30_000), slices.Repeat([]string{"ab"}, 30_000)...)
	// In a file with line feeds, a CR belongs to its line.
	f(Lines, "10%\r99%\nx\ry\r\na\r\r\nb\rc", "10%\r99%", "x\ry", "a\r", "b\rc")
	f(Lines, strings.Repeat("ab\r\n", 5000)[1:], append([]string{"b"}, slices.Repeat([]string{"ab"}, 4999)...)...)
	f(Lines, string(wide), a, b)
	f(Bytes, "\ufeffa\r\n\r\n\n\xff\r", "\ufeffa\r", "\r", "", "\xff\r")
}

func TestErrorsNameTheLineAndTheCause(t *testing.T) {
	t.Parallel()
	f := func(format Format, input string, line int, want string) {
		t.Helper()
		_, err := readAll(input, format)
		if text := fmt.Sprint(err); !strings.HasPrefix(text, fmt.Sprintf("line %d: ", line)) || !strings.Contains(text, want) {
			t.Errorf("%q: got %v, want line %d and %q", input, err, line, want)
		}
	}
	f(JSON, "{\r\n}\r\n\r\n2026-12-24\r\n", 4, "queen produce")
	f(JSON, "1\n{\"a\":1\n{\"a\":2}\n", 2, "on line 3")
	f(JSON, "{\"a\":\"b\n{}\n", 1, "unexpected end")
	f(JSON, "{},\n{}", 1, "','")
	f(JSON, "\"\xe9\"", 1, "iconv")
	f(JSON, "{\x00}\x00", 1, "UTF-16")
	f(JSON, "\x1f\x8b\x08", 1, "gunzip")
	f(JSONArray, "{}", 1, "remove --split-array")
	f(JSONArray, "[1]\n[2]", 2, "remove --split-array")
	f(JSONArray, "// today\n[1]", 1, `"// today" is outside the array`)
	f(Lines, strings.Repeat("a", MessageBytesMax-1)+"\rb\rc\nd", 3, "both CR and LF")
	f(JSONArray, "[1,\n2", 2, "truncated")
	f(JSONArray, "[1,]", 1, "comma after its last element")
	f(JSONArray, "[\r1,\r2,\r\r]", 3, "comma after its last element")
	f(JSONArray, "[1,\n,2]", 2, "comma with no element")
	f(JSONArray, "[,]", 1, "comma with no element")
	f(JSONArray, "[{\"a\":1,\n}]", 1, "on line 2; remove the trailing comma")
	f(JSON, "{},\n{}", 1, "remove the trailing comma")
}

func TestField(t *testing.T) {
	t.Parallel()
	const message = `{"big": 12345678901234567890123,"a.b":"flat","a":{"b":1,"c":"\""},"null":null,"empty":"","float":1.0}`
	for path, want := range map[string]string{
		"big": "12345678901234567890123", "a.b": `"flat"`, "a.c": `"\""`, "BIG": "", "a": "", "big.x": "", "null": "", "empty": "", "float": "",
	} {
		if got, err := Field([]byte(message), path); string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %s, %v; want %q", path, got, err, want)
		}
	}
}

func FuzzMessagesAreValidJSON(f *testing.F) {
	f.Add("[{\n\"a\":\"]\"},2]\n\"\\\n")
	f.Fuzz(func(t *testing.T, input string) {
		for _, format := range []Format{JSON, JSONArray} {
			messages, _ := readAll(input, format)
			for _, m := range messages {
				if !json.Valid([]byte(m)) {
					t.Errorf("%q is not JSON", m)
				}
			}
		}
	})
}
