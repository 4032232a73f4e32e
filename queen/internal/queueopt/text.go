package queueopt

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Key returns the option's name in the HTTP API or, if it has none, its topic config.
func (o *Option) Key() string { return cmp.Or(o.Name, o.Config) }

// optionByKey returns the option with a key, or nil.
func optionByKey(key string) *Option {
	if i := slices.IndexFunc(Options, func(o *Option) bool { return o.Key() == key }); i >= 0 {
		return Options[i]
	}
	return nil
}

// assignment returns the option as KEY=VALUE, in the form that the CLI reads.
func (o *Option) assignment(from *queentype.QueueOptions) string {
	value := o.ConfigValue(from)
	switch v := o.Get(from).(type) {
	case []string:
		list, _ := json.Marshal(groupNames(v)) // strings always encode
		value = string(list)
	case int64:
		switch {
		case o.Name == model.RetentionSeconds:
			value = formatMillis(model.ShownRetentionMs(v))
		case o.Unit == model.Milliseconds:
			value = formatMillis(v)
		case o.Unit == model.Seconds:
			value = formatMillis(1000 * v)
		default:
			value = strconv.FormatInt(v, 10)
		}
	}
	return o.Key() + "=" + value
}

// groupNames returns the names by which users know groups.
func groupNames(groups []string) []string {
	names := make([]string, len(groups))
	for i, group := range groups {
		names[i] = model.GroupName(group)
	}
	return names
}

// ParseGroups reads a list of groups in the form of ConfigValue, or as a JSON array. It ignores empty elements.
func ParseGroups(text string) []string {
	var names []string
	if err := json.Unmarshal([]byte(text), &names); err != nil || names == nil {
		names = strings.Split(text, ",")
	}
	groups := []string{}
	for _, name := range names {
		name = strings.TrimSpace(name)
		switch name {
		case "":
		case model.DefaultGroupName:
			groups = append(groups, "")
		default:
			groups = append(groups, name)
		}
	}
	return groups
}

// configAssignment returns the option as a topic config, in the form that the CLI reads.
func (o *Option) configAssignment(from *queentype.QueueOptions) string {
	value := o.ConfigValue(from)
	if n, _ := o.Get(from).(int64); n > 0 && (o.Unit == model.Milliseconds || o.Unit == model.Seconds) {
		_, value, _ = strings.Cut(o.assignment(from), "=")
	}
	return o.Config + "=" + value
}

// optionText holds a queue's options, and writes them in the names that a request used.
type optionText struct {
	*queentype.QueueOptions
	configs bool // prefer the names of topic configs
}

func (t optionText) assignment(o *Option) string {
	if t.configs && o.Config != "" {
		return o.configAssignment(t.QueueOptions)
	}
	return o.assignment(t.QueueOptions)
}

// RetentionGroupsAssignment returns the option retentionGroups as an argument of SetOptionsCommand.
func RetentionGroupsAssignment(groups []string) string {
	return optionByKey("retentionGroups").assignment(&queentype.QueueOptions{RetentionGroups: groups})
}

func formatMillis(ms int64) string { return model.FormatExact(ms, model.MillisecondUnits) }
