package kafkaprops

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

type entry struct {
	key, value string
	line       int
}

// properties holds the entries of a file, and remembers which were read.
type properties struct {
	entries []entry // the last one of a key counts
	used    map[string]bool
}

// lookup returns the value of a key, and whether the file has it.
func (p *properties) lookup(key string) (string, bool) {
	p.used[key] = true
	e, ok := p.find(key)
	return e.value, ok
}

func (p *properties) get(key string) string {
	value, _ := p.lookup(key)
	return value
}

// first returns the first of several names of a setting that has a value, or else the first name.
func (p *properties) first(keys ...string) string {
	for _, key := range keys {
		if e, _ := p.find(key); e.value != "" {
			return key
		}
	}
	return keys[0]
}

func (p *properties) find(key string) (entry, bool) {
	for _, e := range slices.Backward(p.entries) {
		if e.key == key {
			return e, true
		}
	}
	return entry{}, false
}

// errorf returns an error about a setting. Its value must stay out of it.
func (p *properties) errorf(key, format string, args ...any) error {
	if e, ok := p.find(key); ok {
		key = fmt.Sprintf("line %d: %s", e.line, key)
	}
	return fmt.Errorf("%s %s", key, fmt.Sprintf(format, args...))
}

var (
	lineBreak = regexp.MustCompile(`\r\n|\r|\n`)
	// A setting is a name, and a value after =, : or a space.
	setting       = regexp.MustCompile(`(?s)^([^=:\s\p{Z}]*)[\s\p{Z}]*[=:]?(.*)$`)
	keySeparators = strings.NewReplacer("_", ".", "-", ".", "\ufeff", "", "\u200b", "")

	librdkafkaOnly = regexp.MustCompile(`(?m)^\s*(sasl\.(username|password|mechanisms|oauthbearer\.method)|ssl\.(ca|certificate|key)\.(location|pem))\s*=`)
	javaOnly       = regexp.MustCompile(`(?m)^\s*(sasl\.jaas\.config|ssl\.truststore\.)`)
)

// readProperties reads the format of java.util.Properties. librdkafka's files look the same, but a
// backslash has no meaning in them, so their settings decide which rule applies.
func readProperties(data []byte) (*properties, error) {
	text := string(data)
	if !utf8.Valid(data) { // ISO 8859-1, which Java assumes
		runes := make([]rune, len(data))
		for i, b := range data {
			runes[i] = rune(b)
		}
		text = string(runes)
	}
	lines := lineBreak.Split(text, -1)
	text = strings.Join(lines, "\n")
	escapes := javaOnly.MatchString(text) || !librdkafkaOnly.MatchString(text)
	p := &properties{used: make(map[string]bool)}
	for i := 0; i < len(lines); i++ {
		line, number := strings.TrimSpace(strings.TrimLeft(lines[i], "\ufeff")), i+1
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		for escapes && (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1 {
			line = line[:len(line)-1]
			if i+1 < len(lines) {
				i++
				line += strings.TrimSpace(lines[i])
			}
		}
		parts := setting.FindStringSubmatch(line)
		e := entry{key: keySeparators.Replace(strings.ToLower(parts[1])), value: parts[2], line: number}
		if escapes {
			var ok bool
			e.value, ok = unescape(e.value)
			if !ok && securityKey.MatchString(e.key) {
				return nil, fmt.Errorf(`line %d has \u without four hexadecimal digits; write a backslash as \\`, number)
			}
		}
		e.value = strings.TrimFunc(e.value, unicode.IsSpace) // as Kafka does, even for passwords
		p.entries = append(p.entries, e)
	}
	return p, nil
}

// unescape replaces Java's escapes. It reports false for a malformed \u.
func unescape(s string) (string, bool) {
	var units []uint16 // \u gives UTF-16
	for runes := []rune(s); len(runes) > 0; runes = runes[1:] {
		r := runes[0]
		if r == '\\' && len(runes) > 1 {
			runes = runes[1:]
			r = runes[0]
			if i := strings.IndexRune("tnrf", r); i >= 0 {
				r = rune("\t\n\r\f"[i])
			} else if r == 'u' {
				unit, err := strconv.ParseUint(string(runes[1:min(5, len(runes))]), 16, 16)
				if err != nil || len(runes) < 5 {
					return s, false
				}
				units, runes = append(units, uint16(unit)), runes[4:]
				continue
			}
		}
		units = utf16.AppendRune(units, r)
	}
	return string(utf16.Decode(units)), true
}
