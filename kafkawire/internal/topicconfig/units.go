package topicconfig

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/parse"
	"queenmq/queen/queentype"
)

// ParseChanges converts configs as people type them, with units and with keywords in any
// case, to the values that Kafka takes. A nil value deletes the config.
func ParseChanges(configs map[string]*string) ([]Change, error) {
	var changes []Change
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		switch c := byName(name); {
		case c == nil:
			return nil, unknownConfig(name)
		case configs[name] == nil:
			changes = append(changes, Change{Name: name, Op: opDelete})
		default:
			v, err := c.kafkaValue(*configs[name])
			if err != nil {
				return nil, fmt.Errorf("%w: %s %w", queentype.ErrInvalidConfig, name, err)
			}
			changes = append(changes, Change{Name: name, Value: &v})
		}
	}
	return changes, nil
}

func (c *Config) kafkaValue(text string) (string, error) {
	decimal := func(n int64, err error) (string, error) { return strconv.FormatInt(n, 10), err }
	switch {
	case strings.HasSuffix(c.Name, ".ms"):
		return decimal(parse.DurationIn(text, time.Millisecond))
	case strings.HasSuffix(c.Name, ".seconds"):
		return decimal(parse.DurationIn(text, time.Second))
	case strings.HasSuffix(c.Name, ".bytes"):
		return decimal(parse.Size(text))
	case c.Name == "queen.dedup.source":
		return parse.LowerPrefix(text), nil
	}
	words := strings.Split(text, ",")
	for i, word := range words {
		if allowed, err := parse.Keyword(word, c.allowed...); err == nil {
			words[i] = allowed
		}
	}
	return strings.Join(words, ","), nil
}
