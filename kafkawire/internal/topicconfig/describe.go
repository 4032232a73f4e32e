package topicconfig

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// Entry is one config in a DescribeConfigs response.
type Entry = kmsg.DescribeConfigsResponseResourceConfig

const (
	sourceTopic   = kmsg.ConfigSourceDynamicTopicConfig
	sourceCluster = kmsg.ConfigSourceDynamicDefaultBrokerConfig
	sourceBuiltin = kmsg.ConfigSourceDefaultConfig
)

// Values returns every config of a queue, and the names of those set on it.
func Values(q *queentype.Queue) (values map[string]string, overridden []string) {
	values = map[string]string{}
	for i := range table {
		c := &table[i]
		v, source := c.value(q)
		values[c.Name] = v
		if source == sourceTopic {
			overridden = append(overridden, c.Name)
		}
	}
	return values, overridden
}

// Describe returns the configs of a queue that Kafka clients see, with synonyms in order of precedence.
func Describe(q *queentype.Queue) []Entry {
	entries := make([]Entry, 0, len(table))
	for i := range table {
		c := &table[i]
		if c.unlisted {
			continue
		}
		v, source := c.value(q)
		e := c.entry(c.Name, v, source)
		if source == sourceTopic {
			addSynonym(&e, c.Name, v, source)
		}
		if v, ok := q.Options.Configs[queentype.ClusterDefaultPrefix+c.Name]; ok {
			addSynonym(&e, c.brokerName, v, sourceCluster)
		}
		if c.brokerName != "" && !c.brokerUnset {
			addSynonym(&e, c.brokerName, c.Default, sourceBuiltin)
		}
		entries = append(entries, e)
	}
	return entries
}

// DescribeDefaults returns the broker configs that are defaults of topic configs, given
// the cluster-wide defaults that are set.
func DescribeDefaults(defaults map[string]string) []Entry {
	var entries []Entry
	for i := range table {
		c := &table[i]
		if c.brokerName == "" {
			continue
		}
		v, set := defaults[c.Name]
		entries = append(entries, c.DescribeClusterWide(c.brokerName, v, set))
	}
	return entries
}

// DescribeClusterWide returns c as the named broker config. It has the value v if set is true.
func (c *Config) DescribeClusterWide(name, v string, set bool) Entry {
	e := c.entry(name, c.Default, sourceBuiltin)
	if set {
		e = c.entry(name, v, sourceCluster)
		addSynonym(&e, name, v, sourceCluster)
	}
	addSynonym(&e, name, c.Default, sourceBuiltin)
	return e
}

// ReadOnly returns the entry of a broker config that clients cannot change.
func ReadOnly(name, value string, source kmsg.ConfigSource, kind kmsg.ConfigType) Entry {
	e := (&Config{Type: kind}).entry(name, value, source)
	e.ReadOnly = true
	addSynonym(&e, name, value, source)
	return e
}

func (c *Config) entry(name, v string, source kmsg.ConfigSource) Entry {
	e := kmsg.NewDescribeConfigsResponseResourceConfig()
	e.Name, e.Value, e.Source, e.ConfigType, e.Documentation = name, &v, source, c.Type, &c.Doc
	e.IsDefault = source == sourceBuiltin
	return e
}

func addSynonym(e *Entry, name, v string, source kmsg.ConfigSource) {
	s := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
	s.Name, s.Value, s.Source = name, &v, source
	e.ConfigSynonyms = append(e.ConfigSynonyms, s)
}

// value returns a queue's value of the config and where it comes from. The value reads
// as it was set, unless the HTTP API has changed the option since.
func (c *Config) value(q *queentype.Queue) (string, kmsg.ConfigSource) {
	o := &q.Options
	v, source := c.builtin(q), sourceBuiltin
	if override, ok := o.Configs[c.Name]; ok {
		v, source = override, sourceTopic
	} else if inherited, ok := o.Configs[queentype.ClusterDefaultPrefix+c.Name]; ok {
		v, source = inherited, sourceCluster
	}
	switch {
	case c.get == nil, c.enforces(o, v):
		return v, source
	case c.Name == dedupWindow && o.WindowFrom == queentype.WindowDefault:
		return c.get(o), sourceBuiltin // a topic that has had a push with an id, or was reset
	case c.Name == "queen.dedup.scope" && q.Fixed && source == sourceBuiltin:
		return c.get(o), sourceBuiltin // the default of the release that created the topic
	}
	return c.get(o), sourceTopic
}

// enforces reports whether setting the config to v would leave the options unchanged.
func (c *Config) enforces(o *queentype.QueueOptions, v string) bool {
	current := c.get(o)
	if current == v {
		return true
	}
	v, err := c.validate(v) // a program that embeds the engine can store any text
	if err != nil {
		return false
	}
	changed := c.patch(v).Apply(*o, *o)
	return c.get(&changed) == current
}
