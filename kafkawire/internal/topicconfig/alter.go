package topicconfig

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// Change is one operation on one config. The zero Op sets the value.
type Change = kmsg.IncrementalAlterConfigsRequestResourceConfig

const opDelete = kmsg.IncrementalAlterConfigOpDelete

// NewTopic returns the options of a new topic with the given configs. The engine adds
// the cluster-wide defaults when it stores the topic.
func NewTopic(configs []kmsg.CreateTopicsRequestTopicConfig) (queentype.QueueOptions, error) {
	p := queentype.OptionsPatch{Merge: true, Configs: map[string]*string{}}
	for _, given := range configs {
		c := byName(given.Name)
		if c == nil {
			return queentype.QueueOptions{}, unknownConfig(given.Name)
		}
		if given.Value == nil {
			return queentype.QueueOptions{}, fmt.Errorf("%w: null value not supported for topic config %s", queentype.ErrInvalidConfig, given.Name)
		}
		v, err := c.validate(*given.Value)
		if err != nil {
			return queentype.QueueOptions{}, err
		}
		c.override(&p, v)
	}
	o := queentype.TopicOptions()
	return p.Apply(o, o), nil
}

// Inherit returns the options from NewTopic as they would be stored under the given
// cluster-wide defaults.
func Inherit(o queentype.QueueOptions, defaults map[string]string) queentype.QueueOptions {
	p := queentype.OptionsPatch{Merge: true, Configs: map[string]*string{}}
	for name, v := range defaults {
		p.Configs[queentype.ClusterDefaultPrefix+name] = &v
		_, overridden := o.Configs[name]
		if c := byName(name); c != nil && c.set != nil && !overridden {
			if v, err := c.validate(v); err == nil {
				c.set(&p, v)
			}
		}
	}
	return p.Apply(o, o)
}

// Alter returns the patch that applies changes to a queue.
//
// With replace, the configs that changes omit return to their defaults. The queen.*
// configs are exempt, so that a tool that does not know them cannot turn deduplication off.
func Alter(q *queentype.Queue, changes []Change, replace bool) (queentype.OptionsPatch, error) {
	p := queentype.OptionsPatch{Merge: true, Existing: true, Configs: map[string]*string{}}
	if err := CheckChanges(changes); err != nil {
		return p, err
	}
	for i := range table {
		if c := &table[i]; replace && !strings.HasPrefix(c.Name, "queen.") {
			c.reset(&p, q)
		}
	}
	for _, change := range changes {
		switch c := byName(change.Name); {
		case c == nil && change.Op == opDelete:
		case c == nil:
			return p, unknownConfig(change.Name)
		case change.Op == opDelete:
			c.reset(&p, q)
		default:
			current, _ := c.value(q)
			v, err := c.apply(current, change)
			if err != nil {
				return p, err
			}
			c.override(&p, v)
		}
	}
	return p, nil
}

// AlterDefaults translates changes of broker configs into changes of the current
// cluster-wide defaults. With replace, the defaults that changes omit are removed.
func AlterDefaults(current map[string]string, changes []Change, replace bool) (map[string]*queentype.TopicDefault, error) {
	if err := CheckChanges(changes); err != nil {
		return nil, err
	}
	updates := make(map[string]*queentype.TopicDefault)
	after := make(map[string]string)
	for name, v := range current {
		if replace {
			updates[name] = nil
		} else {
			after[name] = v
		}
	}
	for _, change := range changes {
		switch c := byBrokerName(change.Name); {
		case c == nil && change.Op == opDelete:
		case c == nil:
			return nil, fmt.Errorf("%w: cannot update broker config %s dynamically; only defaults of topic configs and bounds of group configs can be set, "+
				"such as log.retention.ms and group.share.min.record.lock.duration.ms",
				queentype.ErrInvalidRequest, change.Name)
		case change.Op == opDelete:
			updates[c.Name] = nil
			delete(after, c.Name)
		default:
			v, ok := current[c.Name]
			if !ok {
				v = c.Default
			}
			v, err := c.apply(v, change)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", change.Name, err)
			}
			updates[c.Name] = &queentype.TopicDefault{Value: v, Options: c.patch(v), Builtin: c.patch(c.Default)}
			after[c.Name] = v
		}
	}
	return updates, Inherit(queentype.TopicOptions(), after).Validate()
}

// CheckChanges rejects duplicate names and missing values.
func CheckChanges(changes []Change) error {
	seen := make(map[string]bool)
	for _, change := range changes {
		if seen[change.Name] {
			return fmt.Errorf("%w: duplicate config key %s", queentype.ErrInvalidRequest, change.Name)
		}
		seen[change.Name] = true
		if change.Op != opDelete && change.Value == nil {
			return fmt.Errorf("%w: null value not supported for: %s", queentype.ErrInvalidRequest, change.Name)
		}
	}
	return nil
}

// apply returns the validated result of a set, append or subtract operation.
func (c *Config) apply(current string, change Change) (string, error) {
	appending := change.Op == kmsg.IncrementalAlterConfigOpAppend
	switch {
	case change.Op == kmsg.IncrementalAlterConfigOpSet:
		return c.validate(*change.Value)
	case !appending && change.Op != kmsg.IncrementalAlterConfigOpSubtract:
		return "", fmt.Errorf("%w: unknown operation %d for %s", queentype.ErrInvalidRequest, change.Op, change.Name)
	case c.Type != kmsg.ConfigTypeList:
		return "", fmt.Errorf("%w: can't %s to key %s because its type is not LIST", queentype.ErrInvalidConfig, change.Op, change.Name)
	}
	list := c.elements(current)
	for _, element := range c.elements(*change.Value) {
		switch i := slices.Index(list, element); {
		case appending && i < 0:
			list = append(list, element)
		case !appending && i >= 0:
			list = slices.Delete(list, i, i+1)
		}
	}
	return c.validate(strings.Join(list, ","))
}

// override adds a validated value to a patch.
func (c *Config) override(p *queentype.OptionsPatch, v string) {
	p.Configs[c.Name] = &v
	if c.set != nil {
		c.set(p, v)
	}
}

// reset makes a patch restore the built-in default. If a cluster-wide default applies,
// the engine substitutes it in the same transaction.
func (c *Config) reset(p *queentype.OptionsPatch, q *queentype.Queue) {
	c.override(p, c.builtin(q))
	p.Configs[c.Name] = nil
	if c.Name == dedupWindow {
		p.WindowFrom = queentype.WindowDefault
		if q.Fixed {
			p.WindowFrom = queentype.WindowKafka
		}
	}
}

func unknownConfig(name string) error {
	if strings.HasSuffix(name, ".schema.validation") || strings.HasSuffix(name, ".schema.id.validation") {
		name += "; the broker does not check records against schemas, so remove this config"
	}
	return fmt.Errorf("%w: unknown topic config name: %s", queentype.ErrInvalidConfig, name)
}

// Review reports whether a config of another cluster's topic can be copied. There is a note if the
// config was chosen on the source and does nothing here. A value that would matter and is invalid
// is an error, because the default could delete records that the source keeps.
func Review(source admin.SourceConfig) (copied bool, note string, err error) {
	c := byName(source.Name)
	if c == nil {
		if source.Explicit {
			note = "Not copied: there is no such config."
		}
		return false, note, nil
	}
	v, err := c.validate(source.Value)
	valid, noEffect := err == nil, strings.HasPrefix(c.Doc, "No effect")
	switch {
	case (noEffect || c.unlisted) && !valid:
		return false, "Not copied: the value is not valid here, and would have no effect.", nil
	case noEffect && (source.Explicit || v != c.Default):
		return true, c.Doc, nil
	}
	return valid, "", err
}

// ReplicationFactorMax limits the replication factor, which multiplies the size of Metadata responses.
const ReplicationFactorMax = 32

// ReplicationFactorName is the config that stores the replication factor. Older releases keep it, as they
// keep any config that they do not know.
const ReplicationFactorName = "queen.replication.factor"

// ReplicationFactor returns the number of replicas that Kafka clients see.
func ReplicationFactor(q *queentype.Queue) int {
	n, _ := strconv.Atoi(q.Options.Configs[ReplicationFactorName]) // a program that embeds the engine can store any text
	return min(max(n, 1), ReplicationFactorMax)
}
