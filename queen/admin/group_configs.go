package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/internal/groups"
	"queenmq/queen/parse"
	"queenmq/queen/queentype"
)

// GroupConfig is a group config with its value for one group.
type GroupConfig struct {
	Key        queentype.GroupConfigKey
	Value      string // unless Overridden, the Kafka listener's default or Key.Default
	Overridden bool   // the config is set on the group
}

// GroupName returns the name of the group with a Kafka id. It is the inverse of [queentype.KafkaGroupID].
func GroupName(id string) (string, error) { return queentype.StoredGroupName(id) }

// GroupConfigs returns every config of a group, sorted by name. The group need not exist. If the
// engine stores no group configs, all groups have the defaults.
func (c Caller) GroupConfigs(ctx context.Context, group string) ([]GroupConfig, error) {
	id, err := c.configurableID(DescribeGroupConfigs, group)
	if err != nil {
		return nil, err
	}
	return c.groupConfigs(ctx, id)
}

// AlterGroupConfigs is groups.ConfigStore.AlterGroupConfigs. Values must be in Kafka's form.
func (c Caller) AlterGroupConfigs(ctx context.Context, group string, change queentype.GroupConfigChange) error {
	id, err := c.configurableID(AlterGroupConfigs, group)
	if err != nil {
		return err
	}
	return c.engine.AlterGroupConfigs(ctx, id, change)
}

// SetGroupConfigs is AlterGroupConfigs for values as people type them, with units and with keywords
// in any case. A nil value restores the default. It returns the configs after the change.
func (c Caller) SetGroupConfigs(ctx context.Context, group string, values map[string]*string) ([]GroupConfig, error) {
	id, err := c.configurableID(AlterGroupConfigs, group)
	if err != nil {
		return nil, err
	}
	change, err := parseGroupConfigs(values)
	if err != nil {
		return nil, err
	}
	if err := c.engine.AlterGroupConfigs(ctx, id, change); err != nil {
		return nil, err
	}
	return c.groupConfigs(ctx, id)
}

// configurableID requires an action and returns the Kafka id of a group that can have configs.
func (c Caller) configurableID(a Action, group string) (string, error) {
	if err := c.Require(a, "", group); err != nil {
		return "", err
	}
	id := queentype.KafkaGroupID(group)
	switch {
	case group == "":
		return "", invalid("%s has no group configs; set options on its queues instead", access.DefaultGroupName)
	case id == "":
		return "", invalid("the group with the empty id has no configs; name a group")
	}
	_, err := queentype.StoredHTTPGroup(group)
	return id, err
}

func (c Caller) groupConfigs(ctx context.Context, id string) (configs []GroupConfig, err error) {
	stored, err := c.engine.GroupConfigs(ctx, id)
	if err != nil {
		return nil, err
	}
	var listenerDefaults map[string]time.Duration
	if listener := c.service.cfg.Groups; listener != nil {
		session, heartbeat := listener.GroupTimeouts()
		listenerDefaults = map[string]time.Duration{
			"consumer.heartbeat.interval.ms": heartbeat, "consumer.session.timeout.ms": session,
			"share.heartbeat.interval.ms": heartbeat, "share.session.timeout.ms": session,
		}
	}
	for _, key := range GroupConfigKeys() {
		config := GroupConfig{Key: key, Value: key.Default}
		if v, ok := stored[key.Name]; ok {
			config.Value, config.Overridden = v, true
		} else if d, ok := listenerDefaults[key.Name]; ok {
			config.Value = strconv.FormatInt(d.Milliseconds(), 10)
		}
		configs = append(configs, config)
	}
	return configs, nil
}

// parseGroupConfigs converts values to Kafka's form. Unlike Kafka, it refuses to delete an unknown name.
func parseGroupConfigs(values map[string]*string) (change queentype.GroupConfigChange, err error) {
	keys := GroupConfigKeys()
	change.Set = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch i := slices.IndexFunc(keys, func(k queentype.GroupConfigKey) bool { return k.Name == name }); {
		case i < 0:
			return change, unknownGroupConfig(name, keys)
		case values[name] == nil:
			change.Delete = append(change.Delete, name)
		default:
			change.Set[name], err = groupConfigValue(keys[i], *values[name])
			if err != nil {
				return change, fmt.Errorf("%w: %s %w", queentype.ErrInvalidConfig, name, err)
			}
		}
	}
	return change, nil
}

// groupConfigValue converts one value. The engine checks the result.
func groupConfigValue(key queentype.GroupConfigKey, text string) (string, error) {
	switch {
	case strings.HasSuffix(key.Name, ".ms"):
		n, err := parse.DurationIn(text, time.Millisecond)
		return strconv.FormatInt(n, 10), err
	case key.Type == "BOOLEAN":
		b, err := parse.Bool(text)
		return strconv.FormatBool(b), err
	}
	text = parse.LowerPrefix(text)
	if age, ok := strings.CutPrefix(text, "by_duration:"); ok {
		if d, err := parse.Duration(age); err == nil && d >= 0 {
			return "by_duration:PT" + strconv.FormatFloat(d.Seconds(), 'f', -1, 64) + "S", nil
		}
	}
	return text, nil
}

// unknownGroupConfig suggests the names that contain the given one, or else lists all that have an effect.
func unknownGroupConfig(name string, keys []queentype.GroupConfigKey) error {
	part := strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(strings.TrimSpace(name)))
	var all, similar []string
	for _, k := range keys {
		if !k.NoEffect {
			all = append(all, k.Name)
		}
		if part != "" && strings.Contains(k.Name, part) {
			similar = append(similar, k.Name)
		}
	}
	fix := "use one of " + strings.Join(all, ", ")
	if similar != nil {
		fix = "did you mean " + strings.Join(similar, " or ") + "?"
	}
	return fmt.Errorf("%w: %.100q is not a group config; %s", queentype.ErrInvalidConfig, name, fix)
}

// GroupConfigKeys returns all group configs, sorted by name.
func GroupConfigKeys() []queentype.GroupConfigKey { return groups.ConfigKeys() }

// GroupConfigBoundKeys returns the cluster settings that bound the numeric group configs, such as
// group.share.min.record.lock.duration.ms, sorted by name.
func GroupConfigBoundKeys() []queentype.GroupConfigKey { return groups.ConfigBoundKeys() }
