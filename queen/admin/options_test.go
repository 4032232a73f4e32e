package admin

import (
	"context"
	"maps"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// configs returns the patch that a Kafka client's topic configs become.
func configs(values map[string]string) queentype.OptionsPatch {
	p := queentype.OptionsPatch{Merge: true, Configs: map[string]*string{}}
	for _, c := range OptionConfigs() {
		if v, ok := values[c.Name]; ok {
			c.Set(&p, v)
		}
	}
	for name, v := range values {
		p.Configs[name] = &v
	}
	return p
}

func setDefault(t *testing.T, e *enginetest.Broker, name, value, builtin string) {
	t.Helper()
	must(t, e.SetTopicDefaults(t.Context(), map[string]*queentype.TopicDefault{name: {
		Value: value, Options: configs(map[string]string{name: value}), Builtin: configs(map[string]string{name: builtin}),
	}}))
}

func TestAReplacementKeepsTheConfigsThatItCannotName(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	c := New(Config{Engine: e.Engine}).As(t.Context(), nil)
	setDefault(t, e, "cleanup.policy", "compact", "delete")
	kept := map[string]string{"cleanup.policy": "delete", "compression.type": "zstd", "delete.retention.ms": "5", "local.retention.ms": "9"}
	enginetest.CreateTopic(t, e, "topic", 1)
	for _, name := range []string{"topic", "queue"} {
		for _, values := range []map[string]string{kept, {"retention.ms": "60000", "queen.dedup.window.seconds": "5", "queen.storage": "tiered"}} {
			must(t, enginetest.ErrorOf(c.Configure(t.Context(), name, configs(values))))
		}
		got, err := c.Configure(t.Context(), name, queentype.OptionsPatch{})
		must(t, err)
		o, want := got.Queue.Options, maps.Clone(kept)
		if name == "topic" {
			maps.Copy(want, map[string]string{"default:cleanup.policy": "compact", "retention.ms": "-1", "retention.bytes": "-1", "max.message.bytes": "1048588"})
		}
		if !maps.Equal(o.Configs, want) || o.CleanupCompact || o.Compression != "zstd" || o.TombstoneRetentionMs != 5 ||
			o.RetentionMs != -1 || o.DedupWindowSeconds != 3600 || o.WindowFrom != queentype.WindowDefault {
			t.Errorf("%s: %+v", name, o)
		}
	}
}

func TestAnOptionOverridesTheClusterDefaultWhateverItsValue(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	c := New(Config{Engine: e.Engine}).As(t.Context(), nil)
	setDefault(t, e, "compression.type", "zstd", "producer")
	enginetest.CreateTopic(t, e, "t", 1)
	p := queentype.OptionsPatch{Merge: true, Compression: new("producer")}
	got, err := c.Configure(t.Context(), "t", p)
	must(t, err)
	if got.Before.Compression != "zstd" || got.Queue.Options.Compression != "producer" {
		t.Errorf("after setting the built-in value: %+v", got)
	}
	p.Configs = map[string]*string{"compression.type": nil}
	got, err = c.Configure(t.Context(), "t", p)
	must(t, err)
	if got.Queue.Options.Compression != "zstd" {
		t.Errorf("after deleting the config: %+v", got)
	}
}

// lateTopic is an engine on which a topic is created right after the first lookup.
type lateTopic struct {
	*enginetest.Broker
	t *testing.T
}

func (e lateTopic) Reconfigure(
	ctx context.Context, name string, request queentype.OptionsPatch, derive func(*queentype.Queue) (queentype.OptionsPatch, error),
) (queentype.Configured, error) {
	return e.Broker.Reconfigure(ctx, name, request, func(q *queentype.Queue) (queentype.OptionsPatch, error) {
		if q.ID == 0 {
			enginetest.CreateTopic(e.t, e.Broker, name, 1)
		}
		return derive(q)
	})
}

func TestRetentionHoldsOnATopicThatIsCreatedMeanwhile(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	setDefault(t, e, "retention.ms", "3600000", "604800000")
	setDefault(t, e, "retention.bytes", "1000000", "-1")
	got, err := New(Config{Engine: lateTopic{e, t}}).As(t.Context(), nil).Configure(t.Context(), "t", queentype.OptionsPatch{RetentionMs: new(queentype.TopicRetentionMs)})
	must(t, err)
	if got.Created || got.Queue.Options.RetentionMs != queentype.TopicRetentionMs || got.Queue.Options.RetentionBytes != -1 {
		t.Errorf("%+v", got)
	}
}
