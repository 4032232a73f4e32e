package topicconfig

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

func set(name, value string) Change { return Change{Name: name, Value: &value} }

func alter(t *testing.T, q *queentype.Queue, replace bool, changes ...Change) {
	t.Helper()
	p, err := Alter(q, changes, replace)
	q.Options = p.Apply(q.Options, q.Options)
	if err := errors.Join(err, q.Options.Validate()); err != nil {
		t.Error(err)
	}
}

func wantOverrides(t *testing.T, q *queentype.Queue, want ...string) {
	t.Helper()
	var got []string
	for _, e := range Describe(q) {
		if e.Source != kmsg.ConfigSourceDefaultConfig {
			got = append(got, e.Name+"="+*e.Value)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("overrides are %q, want %q", got, want)
	}
}

func TestEveryValueInRangeIsAcceptedAndReadsBackAsSet(t *testing.T) {
	t.Parallel()
	examples := map[string][]string{
		"cleanup.policy":                 {"", "delete,compact"},
		"max.decompressed.message.bytes": {"2147483639"},
		"max.message.bytes":              {"0", "100", "104857600", "2147483647"},
		"min.cleanable.dirty.ratio":      {"0.10"},
		"min.insync.replicas":            {"2"},
		"queen.dedup.max.ids":            {"0"},
	}
	for _, c := range table {
		values := slices.Concat([]string{c.Default}, c.allowed, examples[c.Name])
		if c.max > 0 {
			values = append(values, fmt.Sprint(c.min), fmt.Sprint(c.max))
		}
		if c.Type == kmsg.ConfigTypeBoolean {
			values = append(values, "true")
		}
		for _, v := range values {
			q := &queentype.Queue{Fixed: true, Options: queentype.TopicOptions()}
			alter(t, q, false, set(c.Name, v))
			if values, overridden := Values(q); values[c.Name] != v || !slices.Equal(overridden, []string{c.Name}) {
				t.Errorf("%s is %q, want %q; the overrides are %q", c.Name, values[c.Name], v, overridden)
			}
			if c.Name == ReplicationFactorName {
				wantOverrides(t, q) // Kafka reports it in Metadata, and not as a config
			} else {
				wantOverrides(t, q, c.Name+"="+v)
			}
			alter(t, q, false, Change{Name: c.Name, Op: opDelete})
			wantOverrides(t, q)
			if _, overridden := Values(q); len(overridden) > 0 {
				t.Errorf("the overrides after deleting %s are %q", c.Name, overridden)
			}
		}
	}
}

func TestHTTPQueueKeepsItsOwnDefaults(t *testing.T) {
	t.Parallel()
	q := &queentype.Queue{Options: queentype.DefaultOptions()}
	wantOverrides(t, q)
	alter(t, q, false, set("retention.ms", "5"), set(dedupWindow, "60"))
	alter(t, q, true, Change{Name: dedupWindow, Op: opDelete})
	wantOverrides(t, q)
	if o := q.Options; o.RetentionMs != -1 || o.DedupWindowSeconds != 3600 || o.WindowFrom != queentype.WindowDefault {
		t.Errorf("options after the reset: %+v", o)
	}
}

func TestOptionChangedOverHTTPReplacesTheStoredText(t *testing.T) {
	t.Parallel()
	q := &queentype.Queue{Fixed: true, Options: queentype.TopicOptions()}
	alter(t, q, false, set("max.message.bytes", "104857600"))
	q.Options.MaxMessageBytes = 2048
	wantOverrides(t, q, "max.message.bytes=2048")
	q.Options = queentype.DefaultOptions()
	wantOverrides(t, q, "retention.ms=-1")
}

func TestAlterDefaultsRejectsInvalidChanges(t *testing.T) {
	t.Parallel()
	current := map[string]string{"min.compaction.lag.ms": "10"}
	for _, c := range []struct {
		change Change
		want   error
	}{
		{set("log.retention.ms", "soon"), queentype.ErrInvalidConfig},
		{set("log.cleaner.max.compaction.lag.ms", "9"), queentype.ErrInvalidConfig},
		{set("retention.ms", "1"), queentype.ErrInvalidRequest},
		{set("", "1"), queentype.ErrInvalidRequest},
		{Change{Name: "log.retention.ms"}, queentype.ErrInvalidRequest},
	} {
		if _, err := AlterDefaults(current, []Change{c.change}, false); !errors.Is(err, c.want) {
			t.Errorf("%q: %v, want %v", c.change.Name, err, c.want)
		}
	}
}

func TestMarkdownHasARowPerConfig(t *testing.T) {
	t.Parallel()
	got := Markdown()
	if strings.Count(got, "\n") != len(table)+2 || !strings.Contains(got, "| `retention.ms` | `604800000` | -1 or more | `log.retention.ms` | ") {
		t.Errorf("table:\n%s", got)
	}
}
