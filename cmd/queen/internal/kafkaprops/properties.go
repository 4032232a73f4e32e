package kafkaprops

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	javaprops "github.com/magiconair/properties"
)

// properties holds the settings of a file, and remembers which were read.
type properties struct {
	keys   []string // in the order of the file
	values map[string]string
	used   map[string]bool
}

// lookup returns the value of a key, and whether the file has it.
func (p *properties) lookup(key string) (string, bool) {
	p.used[key] = true
	value, ok := p.values[key]
	return value, ok
}

func (p *properties) get(key string) string {
	value, _ := p.lookup(key)
	return value
}

// first returns the first of several names of a setting that has a value, or else the first name.
func (p *properties) first(keys ...string) string {
	for _, key := range keys {
		if p.values[key] != "" {
			return key
		}
	}
	return keys[0]
}

// settingError returns an error about a setting. Its value must stay out of it.
func settingError(key, format string, args ...any) error {
	return fmt.Errorf("%s %s", key, fmt.Sprintf(format, args...))
}

var (
	// lineEnd matches what the library misreads after the backslash of a continued line.
	lineEnd = regexp.MustCompile(`[ \t]*(\r\n?|\n|$)`)
	// keySpellings keeps a setting such as SECURITY_PROTOCOL from being ignored as unknown.
	keySpellings = strings.NewReplacer("_", ".", "-", ".", "\ufeff", "", "\u200b", "")

	librdkafkaOnly = regexp.MustCompile(`(?m)^\s*(sasl\.(username|password|mechanisms|oauthbearer\.method)|ssl\.(ca|certificate|key)\.(location|pem))\s*=`)
	javaOnly       = regexp.MustCompile(`(?m)^\s*(sasl\.jaas\.config|ssl\.truststore\.)`)
)

// readProperties reads the format of java.util.Properties. librdkafka's files look the same, but a
// backslash has no meaning in them, so their settings decide which rule applies.
func readProperties(text string) (*properties, error) {
	text = lineEnd.ReplaceAllString(text, "\n")
	if librdkafkaOnly.MatchString(text) && !javaOnly.MatchString(text) {
		text = strings.ReplaceAll(text, `\`, `\\`)
	}
	loader := javaprops.Loader{Encoding: javaprops.UTF8, DisableExpansion: true}
	if !utf8.ValidString(text) {
		loader.Encoding = javaprops.ISO_8859_1 // as Java assumes
	}
	file, err := loader.LoadBytes([]byte(text))
	if err != nil { // it may quote a secret, so keep only its line number
		line := 0
		_, _ = fmt.Sscanf(err.Error(), "properties: Line %d:", &line)
		if strings.HasSuffix(err.Error(), "invalid unicode literal") {
			return nil, fmt.Errorf(`line %d has \u without four hexadecimal digits; write a backslash as \\`, line)
		}
		return nil, fmt.Errorf(`line %d has no name before its value, or ends the file with a backslash; start a comment with #`, line)
	}
	p := &properties{values: make(map[string]string), used: make(map[string]bool)}
	for _, name := range file.Keys() {
		key, value := keySpellings.Replace(strings.ToLower(strings.TrimSpace(name))), file.GetString(name, "")
		if securityKey.MatchString(key) && strings.ContainsRune(value, utf8.RuneError) {
			return nil, settingError(key, `has a damaged character, or one written as a pair of \u escapes; write the character itself, in UTF-8`)
		}
		p.keys = append(p.keys, key)
		p.values[key] = strings.TrimSpace(value) // as Kafka does, even for passwords
	}
	return p, nil
}
