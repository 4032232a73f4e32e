//go:build release

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

func TestClusterWideTopicDefaults(t *testing.T) {
	t.Parallel()
	harness.On(t, harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)}), func(ctx context.Context, k *suite.T) {
		w := k.Control()
		alterCluster := func(changes ...suite.Change) int16 {
			return w.Alter(1, false, suite.Alteration(kmsg.ConfigResourceTypeBroker, "", changes...))[""]
		}
		produce := func(tp suite.Topic) int16 {
			return w.Produce(tp, 9, -1, suite.Part{Partition: 0, Records: suite.Values(strings.Repeat("x", 3000)).Encode()})[0].ErrorCode
		}
		existing := k.TopicWith(1, nil)
		dedup := k.TopicWith(1, map[string]*string{"queen.dedup.source": kmsg.StringPtr("key"), "queen.dedup.window.seconds": kmsg.StringPtr("60")})

		for _, name := range [][2]string{{"message.max.bytes", "max.message.bytes"}, {"max.decompressed.message.bytes", "max.decompressed.message.bytes"}} {
			k.WantCode("set "+name[0], alterCluster(suite.Change{Name: name[0], Op: suite.OpSet, Value: "2000"}), 0)
			large, codec := suite.Values(strings.Repeat("x", 3000)), kgo.GzipCompression()
			if name[0] != "message.max.bytes" {
				large.Codec = &codec
			}
			for _, tp := range []suite.Topic{existing, k.TopicWith(1, nil)} {
				k.WantCode("above "+name[0], w.Produce(tp, 9, -1, suite.Part{Partition: 0, Records: large.Encode()})[0].ErrorCode, kerr.MessageTooLarge.Code)
			}
			k.WantCode("override", w.AlterTopic(existing.Name, suite.Change{Name: name[1], Op: suite.OpSet, Value: "104857600"}), 0)
			k.WantCode("within the override", produce(existing), 0)
			k.WantCode("delete the override", w.AlterTopic(existing.Name, suite.Change{Name: name[1], Op: suite.OpDelete, Value: ""}), 0)
			w.AwaitConfigs(existing.Name, name[1], "2000 3")
			k.WantCode("delete the default", alterCluster(suite.Change{Name: name[0], Op: suite.OpDelete, Value: ""}), 0)
			k.WantCode("within the built-in default", produce(existing), 0)
		}

		k.WantCode("compact a deduplicated topic", alterCluster(suite.Change{Name: "log.cleanup.policy", Op: suite.OpSet, Value: "compact"}), kerr.InvalidConfig.Code)
		k.WantCode("exempt it", w.AlterTopic(dedup.Name, suite.Change{Name: "cleanup.policy", Op: suite.OpSubtract, Value: "delete"}), 0)
		defaults := [][3]string{
			{"log.cleanup.policy", "cleanup.policy", "compact"},
			{"compression.type", "compression.type", "zstd"},
			{"log.cleaner.delete.retention.ms", "delete.retention.ms", "1"},
			{"log.cleaner.min.compaction.lag.ms", "min.compaction.lag.ms", "2"},
			{"log.cleaner.max.compaction.lag.ms", "max.compaction.lag.ms", "3"},
			{"log.cleaner.min.cleanable.ratio", "min.cleanable.dirty.ratio", "0.1"},
			{"log.message.timestamp.after.max.ms", "message.timestamp.after.max.ms", "4"},
			{"log.message.timestamp.before.max.ms", "message.timestamp.before.max.ms", "5"},
			{"log.message.timestamp.type", "message.timestamp.type", "LogAppendTime"},
			{"log.retention.bytes", "retention.bytes", "6"},
			{"log.retention.ms", "retention.ms", "-1"},
			{"min.insync.replicas", "min.insync.replicas", "2"},
		}
		for _, d := range defaults {
			k.WantCode(d[0], alterCluster(suite.Change{Name: d[0], Op: suite.OpSet, Value: d[2]}), 0)
			w.AwaitConfigs(existing.Name, d[1], d[2]+" 3")
		}
		w.AwaitConfigs(dedup.Name, "cleanup.policy", " 1")

		// AlterConfigs adds to the defaults when it names a broker, and replaces them otherwise.
		md, err := k.Admin().BrokerMetadata(ctx)
		k.Must(err, "metadata")
		_, err = k.Admin().AlterBrokerConfigsState(ctx, []kadm.AlterConfig{{Name: "log.roll.ms", Value: kmsg.StringPtr("7")}}, md.Controller)
		k.Must(err, "alter one broker")
		if got := w.Describe(4, kmsg.ConfigResourceTypeBroker, "").Configs; len(got) != len(defaults)+1 {
			k.Errorf("%d cluster-wide defaults, want %d", len(got), len(defaults)+1)
		}
		if got := w.Describe(4, kmsg.ConfigResourceTypeBroker, fmt.Sprint(md.Controller), "log.roll.ms").Configs[0]; *got.Value != "7" || got.ReadOnly {
			k.Errorf("log.roll.ms of the broker: %+v", got)
		}
		_, err = k.Admin().AlterBrokerConfigsState(ctx, nil)
		k.Must(err, "remove all defaults")
		wantOnlyDefaults(k, existing.Name)
	})
}

func wantOnlyDefaults(k *suite.T, name string) {
	for config, got := range k.Control().Configs(name) {
		if !strings.HasSuffix(got, " 5") {
			k.Errorf("%s of %s is %q, want a built-in default", config, name, got)
		}
	}
}

func TestKafkaClientsCanUseAnEmptyHTTPQueue(t *testing.T) {
	t.Parallel()
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	harness.On(t, p, func(ctx context.Context, k *suite.T) {
		var response map[string]any
		harness.Call(ctx, t, p, http.MethodPost, "/api/v1/configure", map[string]any{"queue": "plain"}, &response, http.StatusOK)
		wantOnlyDefaults(k, "plain")
		harness.Call(ctx, t, p, http.MethodPost, "/api/v1/configure", map[string]any{"queue": "q", "options": map[string]any{"dedupSource": "key"}}, &response, http.StatusOK)
		producer := k.Client()
		for _, key := range []string{"a", "a", "b"} {
			k.Must(producer.ProduceSync(ctx, &kgo.Record{Topic: "q", Key: []byte(key), Value: []byte("1")}).FirstErr(), "produce")
		}
		if got := harness.ReadAll(ctx, t, p, "q", 2); string(got[0].Key) != "a" || string(got[1].Key) != "b" {
			k.Errorf("keys %q and %q, want a and b", got[0].Key, got[1].Key)
		}
	})
}
