package kafkaprops

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const jaasKey = "sasl.jaas.config"

var (
	jaasStart  = regexp.MustCompile(`^([\w.$]+)\s+(?i:required|requisite|sufficient|optional)`)
	jaasOption = regexp.MustCompile(`^\s*([\pL_$][\pL\w.$-]*|"[^"]+")\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([\w.$*-]+))`)
	jaasEscape = regexp.MustCompile(`\\.`)

	jaasControls = map[string]string{`\t`: "\t", `\n`: "\n", `\r`: "\r", `\f`: "\f", `\u`: `\u`}
)

// jaas is the login module in sasl.jaas.config.
type jaas struct {
	module  string            // the class, without its package
	options map[string]string // those that take has not returned yet
}

func (p *properties) jaas() (*jaas, error) {
	j := &jaas{options: make(map[string]string)}
	text := p.get(jaasKey)
	if text == "" {
		return j, nil
	}
	malformed := settingError(jaasKey, `must have the form: CLASS required NAME="VALUE" NAME="VALUE"; use straight quotes, and end each line but the last with a backslash`)
	start := jaasStart.FindStringSubmatch(text)
	if start == nil {
		return nil, malformed
	}
	j.module, text = start[1][strings.LastIndex(start[1], ".")+1:], text[len(start[0]):]
	for m := jaasOption.FindStringSubmatch(text); m != nil; m = jaasOption.FindStringSubmatch(text) {
		j.options[strings.Trim(m[1], `"`)] = jaasEscape.ReplaceAllStringFunc(m[2]+m[3]+m[4], func(escape string) string {
			return cmp.Or(jaasControls[escape], escape[1:])
		})
		text = text[len(m[0]):]
	}
	if strings.TrimSpace(text) != ";" {
		return nil, malformed
	}
	return j, nil
}

// take removes the options with these names, and returns the first value.
func (j *jaas) take(names ...string) (value string) {
	for _, name := range slices.Backward(names) {
		if v := j.options[name]; v != "" {
			value = v
		}
		delete(j.options, name)
	}
	return value
}

// checkAllTaken refuses the options that OAUTHBEARER did not use, because they may change the token.
func (j *jaas) checkAllTaken() error {
	j.take("serviceName", "debug")
	if names := slices.Sorted(maps.Keys(j.options)); len(names) > 0 {
		return settingError(jaasKey, "has the option %q, which is not supported with OAUTHBEARER; remove it if a token can be had without it", names[0])
	}
	return nil
}
