// Package topicconfig translates between Kafka's topic configs and queue options.
//
// Call [NewTopic] or [Alter] to turn the configs of a request into options, and
// [Describe] to report a queue's options as configs. [AlterDefaults] and
// [DescribeDefaults] do the same for the cluster-wide defaults, which clients address
// by broker config name. [Markdown] renders the reference table of the manual.
//
// To add a config that is only stored, add a row to the table in table.go. The others come
// from the engine's option table.
package topicconfig

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// Config defines one topic config.
type Config struct {
	Name    string
	Type    kmsg.ConfigType
	Default string // built in, for topics created through the Kafka API
	Doc     string

	// brokerName is the broker config that sets the cluster-wide default, if any.
	brokerName string
	// brokerUnset means that Kafka has no built-in value for brokerName, and so lists
	// it as a synonym only once it is set.
	brokerUnset bool
	// unlisted keeps the config out of Kafka's responses, because Kafka does not report the setting as a config.
	// Tools that manage topics would take it for a stray override.
	unlisted bool

	min, max int64    // of a number
	allowed  []string // values of a string or list element; nil allows any

	// set writes a validated value to the options that enforce it, and get reads it
	// back. Without them the value is only stored in QueueOptions.Configs.
	set func(p *queentype.OptionsPatch, v string)
	get func(o *queentype.QueueOptions) string
}

// All returns every topic config, sorted by name.
func All() []Config { return slices.Clone(table) }

// byName returns a topic config, or nil if there is none of that name.
func byName(name string) *Config {
	if i := slices.IndexFunc(table, func(c Config) bool { return c.Name == name }); i >= 0 {
		return &table[i]
	}
	return nil
}

// byBrokerName returns the topic config whose default a broker config sets, or nil.
func byBrokerName(name string) *Config {
	if i := slices.IndexFunc(table, func(c Config) bool { return c.brokerName == name }); i >= 0 && name != "" {
		return &table[i]
	}
	return nil
}

// validate returns a value in the form in which it is stored, or why it is invalid.
func (c *Config) validate(v string) (string, error) {
	v = strings.TrimSpace(v)
	invalid := func(reason string) (string, error) {
		return "", fmt.Errorf("%w: invalid value %s for configuration %s: %s", queentype.ErrInvalidConfig, v, c.Name, reason)
	}
	switch c.Type {
	case kmsg.ConfigTypeInt, kmsg.ConfigTypeLong:
		n, err := strconv.ParseInt(v, 10, 64)
		if err != nil {
			return invalid("not a whole number")
		}
		if n < c.min || n > c.max {
			return invalid(fmt.Sprintf("must be between %d and %d", c.min, c.max))
		}
		v = strconv.FormatInt(n, 10)
	case kmsg.ConfigTypeDouble:
		f, err := strconv.ParseFloat(v, 64)
		if inRange := f >= float64(c.min) && f <= float64(c.max); err != nil || !inRange {
			return invalid(fmt.Sprintf("must be a number between %d and %d", c.min, c.max))
		}
	case kmsg.ConfigTypeBoolean:
		v = strings.ToLower(v)
		if v != "true" && v != "false" {
			return invalid("must be true or false")
		}
	default:
		if !utf8.ValidString(v) || strings.ContainsFunc(v, unicode.IsControl) {
			return invalid("must be UTF-8 without control characters")
		}
		for _, element := range c.elements(v) {
			if c.allowed != nil && !slices.Contains(c.allowed, element) {
				return invalid("must be one of " + strings.Join(c.allowed, ", "))
			}
		}
		if c.Type == kmsg.ConfigTypeList && c.allowed == nil && c.get != nil && strings.HasPrefix(v, "[") { // the option reads a JSON array too
			p := c.patch(v)
			options := p.Apply(queentype.DefaultOptions(), queentype.DefaultOptions())
			if options.Validate() == nil { // otherwise the engine refuses it
				v = c.get(&options)
			}
		}
	}
	return v, nil
}

// elements splits the value of a list. Any other value is its only element.
func (c *Config) elements(v string) []string {
	if c.Type != kmsg.ConfigTypeList {
		return []string{v}
	}
	if v == "" {
		return nil
	}
	parts := strings.Split(v, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

// patch returns the options that enforce a validated value.
func (c *Config) patch(v string) queentype.OptionsPatch {
	p := queentype.OptionsPatch{Merge: true}
	if c.set != nil {
		c.set(&p, v)
	}
	return p
}

// builtin returns the built-in default for a queue. A queue created over HTTP has the
// HTTP API's defaults: it deduplicates, and keeps its messages for ever.
func (c *Config) builtin(q *queentype.Queue) string {
	if q.Fixed || c.get == nil {
		return c.Default
	}
	o := queentype.DefaultOptions()
	return c.get(&o)
}
