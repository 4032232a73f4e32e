// Package declared creates the topics and queues that a broker's configuration names. Their settings
// are read by the parsers of the two APIs, so they have the same names, units and limits.
package declared

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"queenmq/kafkawire"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/httpapi"
	"queenmq/queen/queentype"
)

// Queue is a declared topic or queue.
type Queue struct {
	name       string
	topic      bool
	partitions int // 0 unless it is given
	preset     string
	configs    map[string]*string     // the given topic configs
	given      queentype.OptionsPatch // the given queue options
	patch      queentype.OptionsPatch // given, with the preset and the topic configs
	options    queentype.QueueOptions // all that it has if it is created
}

func (d *Queue) wrap(err error) error {
	if d.topic {
		return fmt.Errorf("declared topic %.80q: %w", d.name, err)
	}
	return fmt.Errorf("declared queue %.80q: %w", d.name, err)
}

// Parse checks the declarations, without a database.
func Parse(topics, queues map[string]map[string]any) (all []*Queue, err error) {
	for i, section := range []map[string]map[string]any{topics, queues} {
		for _, name := range slices.Sorted(maps.Keys(section)) {
			d := &Queue{name: name, topic: i == 0, configs: map[string]*string{}}
			if _, repeated := topics[name]; repeated && !d.topic {
				return nil, d.wrap(errors.New("it is also declared as a topic; move its options there"))
			}
			if err := cmp.Or(queentype.ValidateName("queue", name), d.read(section[name])); err != nil {
				return nil, d.wrap(err)
			}
			if err := d.resolve(); err != nil {
				return nil, d.wrap(err)
			}
			all = append(all, d)
		}
	}
	return all, nil
}

// read sorts the settings by their names. Only a topic config has a dot.
func (d *Queue) read(settings map[string]any) (err error) {
	options := map[string]any{}
	var namespace, task *string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		text := textOf(settings[name])
		switch {
		case strings.HasPrefix(name, "replica"):
			return fmt.Errorf("%.60s would have no effect, because PostgreSQL replicates the data; remove it, or set queen.replication.factor for Kafka's tools to read", name)
		case !d.topic && (name == "partitions" || strings.Contains(name, ".")):
			return fmt.Errorf("%.60s is a setting of Kafka topics; use the options that queen queue get lists, or declare it under topics", name)
		case name == "partitions":
			d.partitions, err = strconv.Atoi(text)
			if err != nil || d.partitions < 1 {
				return fmt.Errorf("the partition count is %.40q, must be a number of at least 1", text)
			}
		case name == "preset":
			d.preset = strings.ToLower(text)
		case name == "namespace":
			namespace = &text
		case name == "task":
			task = &text
		case strings.Contains(name, "."):
			d.configs[name] = &text
		default:
			options[name] = settings[name]
		}
	}
	object, err := json.Marshal(options)
	if err != nil {
		return err
	}
	d.given, err = httpapi.ParseOptions(object)
	d.given.Namespace, d.given.Task = namespace, task
	return err
}

func textOf(value any) string {
	if list, ok := value.([]string); ok {
		return strings.Join(list, ",")
	}
	return fmt.Sprint(value)
}

// resolve computes and checks the options of the new queue.
func (d *Queue) resolve() (err error) {
	d.patch = d.given
	if d.preset != "" {
		if err := catalog.ApplyPreset(&d.patch, d.preset); err != nil {
			return err
		}
	}
	d.options = d.patch.Apply(queentype.DefaultOptions(), queentype.DefaultOptions())
	if !d.topic {
		return d.options.Validate()
	}
	configs := maps.Clone(d.configs)
	for _, o := range queentype.Options {
		switch {
		case o.Config == "" || !o.In(&d.patch):
		case configs[o.Config] != nil:
			return fmt.Errorf("%s and %s are one setting; remove one", o.Name, o.Config)
		case o.BrokerConfig != "": // only a config overrides the cluster-wide default
			configs[o.Config] = new(o.ConfigValue(&d.options))
		}
	}
	base, err := kafkawire.TopicAdmin{}.Options(configs)
	if err := cmp.Or(err, queentype.RefuseZeroRetention(d.configs)); err != nil {
		return err
	}
	d.options = d.patch.Apply(base, base)
	d.addConfigsToPatch(&base)
	return d.options.Validate()
}

// addConfigsToPatch lets the declaration change the configs of an existing topic. parsed has their values.
func (d *Queue) addConfigsToPatch(parsed *queentype.QueueOptions) {
	configs := map[string]*string{}
	maps.Copy(configs, d.patch.Configs)
	d.patch.Configs = configs
	for _, o := range queentype.Options {
		if d.configs[o.Config] != nil {
			o.Set(&d.patch, o.Get(parsed))
		}
	}
	for name := range d.configs {
		if text, stored := parsed.Configs[name]; stored {
			configs[name] = &text
		}
	}
}
