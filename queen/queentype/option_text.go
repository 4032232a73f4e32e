package queentype

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// Key returns the option's name in the HTTP API or, if it has none, its topic config.
func (o *Option) Key() string { return cmp.Or(o.Name, o.Config) }

// OptionByKey returns the option with a key, or nil.
func OptionByKey(key string) *Option {
	if i := slices.IndexFunc(Options, func(o *Option) bool { return o.Key() == key }); i >= 0 {
		return Options[i]
	}
	return nil
}

// Assignment returns the option as KEY=VALUE, in the form that the CLI reads.
func (o *Option) Assignment(from *QueueOptions) string {
	value := o.ConfigValue(from)
	switch v := o.Get(from).(type) {
	case []string:
		list, _ := json.Marshal(groupNames(v)) // strings always encode
		value = string(list)
	case int64:
		switch o.Unit {
		case Milliseconds:
			value = FormatMillis(o.Shown(v))
		case Seconds:
			value = FormatMillis(1000 * v)
		default:
			if v >= 0 { // no limit stays -1, because a broker of 0.8.0 deletes everything for 0
				value = strconv.FormatInt(o.Shown(v), 10)
			}
		}
	}
	return o.Key() + "=" + value
}

// ConfigAssignment returns the option as a topic config, in the form that the CLI reads.
func (o *Option) ConfigAssignment(from *QueueOptions) string {
	value := o.ConfigValue(from)
	if n, _ := o.Get(from).(int64); n > 0 && (o.Unit == Milliseconds || o.Unit == Seconds) {
		_, value, _ = strings.Cut(o.Assignment(from), "=")
	}
	return o.Config + "=" + value
}

// groupNames returns the names by which users know groups.
func groupNames(groups []string) []string {
	names := make([]string, len(groups))
	for i, group := range groups {
		names[i] = GroupName(group)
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
		case DefaultGroupName:
			groups = append(groups, "")
		default:
			groups = append(groups, name)
		}
	}
	return groups
}

// FormatMillis writes a duration without rounding, in the form that the CLI reads.
func FormatMillis(ms int64) string { return FormatExact(ms, MillisecondUnits) }
