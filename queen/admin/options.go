package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"

	"queenmq/queen/queentype"
)

// Configure changes a queue's options, and creates the queue unless p.Existing is set.
//
// Without p.Merge, it resets only the omitted options that have a name in the HTTP API. Other topic
// configs keep their values: resetting cleanup.policy could delete the only value of a key.
//
// On a Kafka topic, an option that is set or reset overrides the cluster-wide default, whatever its
// value. To inherit the default again, call AlterConfigs with a nil value.
func (c Caller) Configure(ctx context.Context, name string, p queentype.OptionsPatch) (queentype.Configured, error) {
	if p.Declare && c.Can(DescribeQueue, name, "") { // a conflict describes the queue
		return c.declare(ctx, name, p)
	}
	p.New, p.Declare = p.New || p.Declare, false
	var err error
	switch {
	case p.Existing:
		err = c.Require(AlterQueueConfigs, name, "")
	case p.New: // as for a new topic with configs
		err = c.check.RequireCreate(name)
	default:
		err = c.RequireOrCreate(ctx, AlterQueueConfigs, name)
	}
	if err != nil {
		return queentype.Configured{}, err
	}
	return c.configure(ctx, name, p)
}

// declare needs the right to create the queue only if it is missing, and the right to change it only if the declaration does.
func (c Caller) declare(ctx context.Context, name string, p queentype.OptionsPatch) (queentype.Configured, error) {
	p.New = !c.Can(AlterQueueConfigs, name, "")
	refusal := c.check.RequireCreate(name)
	if refusal == nil {
		return c.configure(ctx, name, p)
	}
	p.Existing = true
	got, err := c.configure(ctx, name, p)
	if errors.Is(err, queentype.ErrUnknownQueue) {
		return got, refusal
	}
	return got, err
}

func (c Caller) configure(ctx context.Context, name string, p queentype.OptionsPatch) (queentype.Configured, error) {
	return c.engine.Reconfigure(ctx, name, p, func(q *queentype.Queue) (queentype.OptionsPatch, error) { return asMerge(p, q), nil })
}

// PreviewRetention counts what retention would delete at once after a change that was only validated.
func (c Caller) PreviewRetention(ctx context.Context, change *queentype.Configured) (queentype.Deletion, error) {
	if change.Created {
		return queentype.Deletion{}, nil
	}
	if err := c.Require(AlterQueueConfigs, change.Queue.Name, ""); err != nil {
		return queentype.Deletion{}, err
	}
	return c.engine.PreviewRetention(ctx, change.Queue.ID, &change.Before, &change.Queue.Options)
}

// Reconfigure is Configure for an existing queue, with a patch that depends on its options. If they
// change before the patch is stored, derive is called again.
func (c Caller) Reconfigure(ctx context.Context, name string, derive func(*queentype.Queue) (queentype.OptionsPatch, error)) (queentype.Configured, error) {
	if err := c.Require(AlterQueueConfigs, name, ""); err != nil {
		return queentype.Configured{}, err
	}
	return c.engine.Reconfigure(ctx, name, queentype.OptionsPatch{Existing: true}, func(q *queentype.Queue) (queentype.OptionsPatch, error) {
		p, err := derive(q)
		p.Existing, p.New = true, false
		return asMerge(p, q), err
	})
}

// asMerge adds the resets and the topic configs that a patch implies. seen is the queue to which it applies.
func asMerge(given queentype.OptionsPatch, seen *queentype.Queue) queentype.OptionsPatch {
	if !given.Merge {
		given = given.Complete(new(queentype.DefaultOptions()))
	}
	p := given
	p.Merge, p.Configs = true, map[string]*string{}
	if given.DedupWindowSeconds == nil && !given.Merge {
		p.WindowFrom = queentype.WindowDefault
	}
	for _, o := range queentype.Options {
		reset := !given.Merge && o.Name != "" && !o.In(&given)
		if reset {
			o.Set(&p, o.DefaultValue())
		}
		if reset && o.Config == queentype.DedupScopeConfig {
			p.DedupQueueWide = new(seen.Fixed)
		}
		switch {
		case o.Config == queentype.DedupScopeConfig && o.In(&given): // the engine records the choice
		case o.Config == "" || !reset && !o.In(&given):
		case seen.Fixed && o.BrokerConfig != "":
			p.Configs[o.Config] = new(o.ConfigValue(new(p.Apply(queentype.QueueOptions{}, queentype.QueueOptions{}))))
		case o.BrokerConfig != "" && seen.Options.Configs[o.Config] == "":
			// An unused topic may stay a topic. Its override is recorded in SQL, unless the config is named.
		default: // text that a Kafka client set earlier is now out of date
			p.Configs[o.Config] = nil
		}
	}
	maps.Copy(p.Configs, given.Configs)
	return p
}

// OptionConfig describes a Kafka topic config that sets a queue option.
type OptionConfig struct {
	Name       string
	BrokerName string // the broker config that sets the cluster-wide default, if any
	Type       string // as in Kafka: boolean, int, long, double, string or list
	Doc        string
	Min, Max   int64    // of a number
	Choices    []string // of a string or a list element; nil allows any

	Get func(*queentype.QueueOptions) string
	// Set adds a value that matches the type, range and choices to a patch.
	Set func(*queentype.OptionsPatch, string)
}

// OptionConfigs returns the topic configs that set a queue option.
func OptionConfigs() (configs []OptionConfig) {
	for _, o := range queentype.Options {
		if o.Config == "" {
			continue
		}
		limits := cmp.Or(o.ConfigRange, &queentype.Range{Min: o.Min, Max: o.Max})
		kind, parse := configType(o)
		configs = append(configs, OptionConfig{
			Name: o.Config, BrokerName: o.BrokerConfig, Type: kind, Doc: o.ConfigDoc,
			Min: limits.Min, Max: limits.Max, Choices: slices.Clone(o.Choices), Get: o.ConfigValue,
			Set: func(p *queentype.OptionsPatch, text string) { o.Set(p, parse(text)) },
		})
	}
	return configs
}

// configType returns the type of an option's topic config, and the parser of its valid values.
func configType(o *queentype.Option) (kind string, parse func(string) any) {
	kind, parse = "string", func(text string) any { return text }
	switch o.DefaultValue().(type) {
	case bool:
		kind, parse = "boolean", func(text string) any { return text == "true" }
	case []string:
		kind, parse = "list", func(text string) any { return queentype.ParseGroups(text) }
	case float64:
		kind, parse = "double", func(text string) any { f, _ := strconv.ParseFloat(text, 64); return f }
	case int64:
		kind, parse = "long", func(text string) any { n, _ := strconv.ParseInt(text, 10, 64); return min(max(n, o.Min), o.Max) }
	}
	switch {
	case o.Is32Bit():
		kind = "int"
	case o.Multiple:
		kind = "list"
	}
	return kind, parse
}
