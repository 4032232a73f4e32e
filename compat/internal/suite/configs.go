package suite

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var configCases = []Case{
	{"configs/describe-tells-value-source-and-synonyms", describeTopicConfigs},
	{"configs/describe-a-broker", describeBrokerConfigs},
	{"configs/describe-refusals", describeConfigRefusals},
	{"configs/alter-incrementally", alterIncrementally},
	{"configs/alter-refusals", alterRefusals},
	{"configs/alter-replaces-all", alterReplaces},
	{"configs/create-with-configs", createWithConfigs},
	{"configs/whole-range-reads-back-as-set", configsReadBackAsSet},
	{"configs/cluster-default-is-valid", validateClusterDefault},
	{"configs/max-message-bytes-holds", maxMessageBytes},
	{"configs/timestamps-are-held-against-the-clock", timestampLimits},
	{"configs/log-append-time", appendTimeTopic},
	{"configs/cleanup-policy", cleanupPolicy},
	{"configs/compression-type", compressionType},
}

func describeRequest(kind kmsg.ConfigResourceType, name string, keys []string) *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms, req.IncludeDocumentation = true, true
	res := kmsg.NewDescribeConfigsRequestResource()
	res.ResourceType, res.ResourceName, res.ConfigNames = kind, name, keys
	req.Resources = append(req.Resources, res)
	return req
}

func (w *Wire) Describe(version int16, kind kmsg.ConfigResourceType, name string, keys ...string) kmsg.DescribeConfigsResponseResource {
	r := Ask[*kmsg.DescribeConfigsResponse](w, describeRequest(kind, name, keys), version)
	if len(r.Resources) != 1 {
		w.T.Fatalf("DescribeConfigs v%d of one resource returned %d", version, len(r.Resources))
	}
	return r.Resources[0]
}

// Configs returns a topic's configs by name, each formatted as "value source".
func (w *Wire) Configs(topic string) map[string]string {
	res := w.Describe(w.T.Max(kmsg.DescribeConfigs, Newest), kmsg.ConfigResourceTypeTopic, topic)
	w.T.WantCode("describe "+topic, res.ErrorCode, 0)
	out := make(map[string]string)
	for _, c := range res.Configs {
		if c.Value != nil {
			out[c.Name] = fmt.Sprint(*c.Value, " ", int(c.Source))
		}
	}
	return out
}

// AwaitConfigs waits until a topic has the given configs. want alternates between a config name and
// its "value source".
func (w *Wire) AwaitConfigs(topic string, want ...string) {
	w.T.Until(fmt.Sprintf("%s has %q", topic, want), func() bool {
		got := w.Configs(topic)
		for i := 0; i < len(want); i += 2 {
			if got[want[i]] != want[i+1] {
				return false
			}
		}
		return true
	})
}

func describeTopicConfigs(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	offered, _ := t.offers(kmsg.DescribeConfigs)
	for v := max(offered.Min, 1); v <= t.Max(kmsg.DescribeConfigs, Newest); v++ {
		res := w.Describe(v, kmsg.ConfigResourceTypeTopic, tp.Name)
		t.WantCode(fmt.Sprintf("describe v%d", v), res.ErrorCode, 0)
		if len(res.Configs) < 30 {
			t.Errorf("v%d: %d configs, want all that a topic has", v, len(res.Configs))
		}
		for _, c := range res.Configs {
			if c.Value == nil || c.ReadOnly || c.IsSensitive {
				t.Errorf("v%d: %s is null, read-only or sensitive", v, c.Name)
			}
			if v >= 3 && (c.ConfigType == 0 || c.Documentation == nil || *c.Documentation == "") {
				t.Errorf("v%d: %s has type %d and documentation %v", v, c.Name, c.ConfigType, c.Documentation)
			}
			if c.Name != "max.message.bytes" {
				continue
			}
			if *c.Value != "1048588" || c.Source != kmsg.ConfigSourceDefaultConfig || len(c.ConfigSynonyms) != 1 ||
				c.ConfigSynonyms[0].Name != "message.max.bytes" || *c.ConfigSynonyms[0].Value != "1048588" ||
				c.ConfigSynonyms[0].Source != kmsg.ConfigSourceDefaultConfig {
				t.Errorf("v%d: max.message.bytes=%s from %d, synonyms %+v", v, *c.Value, c.Source, c.ConfigSynonyms)
			}
		}
	}
	v := t.Max(kmsg.DescribeConfigs, Newest)
	if res := w.Describe(v, kmsg.ConfigResourceTypeTopic, tp.Name, "retention.ms", "no.such.config"); len(res.Configs) != 1 || res.Configs[0].Name != "retention.ms" {
		t.Errorf("two names, one of them unknown: %+v", res.Configs)
	}
	req := describeRequest(kmsg.ConfigResourceTypeTopic, tp.Name, nil)
	req.IncludeSynonyms, req.IncludeDocumentation = false, false
	for _, c := range Ask[*kmsg.DescribeConfigsResponse](w, req, v).Resources[0].Configs {
		if len(c.ConfigSynonyms) > 0 || c.Documentation != nil && *c.Documentation != "" {
			t.Errorf("%s comes with synonyms or documentation that were not requested", c.Name)
		}
	}
}

// describeBrokerConfigs checks the broker configs that admin tools read at startup.
func describeBrokerConfigs(ctx context.Context, t *T) {
	md, err := t.Admin().BrokerMetadata(ctx)
	t.Must(err, "metadata")
	b := md.Brokers[0]
	w := t.DialTo(fmt.Sprintf("%s:%d", b.Host, b.Port))
	id := fmt.Sprint(b.NodeID)
	offered, _ := t.offers(kmsg.DescribeConfigs)
	for v := max(offered.Min, 1); v <= t.Max(kmsg.DescribeConfigs, Newest); v++ {
		res := w.Describe(v, kmsg.ConfigResourceTypeBroker, id)
		t.WantCode("describe the broker", res.ErrorCode, 0)
		got := make(map[string]string)
		for _, c := range res.Configs {
			got[c.Name] = ""
			if c.Value != nil {
				got[c.Name] = *c.Value
			}
		}
		for _, key := range []string{"broker.id", "num.partitions", "default.replication.factor", "auto.create.topics.enable", "message.max.bytes", "min.insync.replicas", "log.cleanup.policy", "offsets.retention.minutes"} {
			if got[key] == "" {
				t.Errorf("v%d: %s has no value", v, key)
			}
		}
		if _, ok := got["log.retention.ms"]; !ok {
			t.Errorf("v%d: log.retention.ms is missing", v)
		}
		res = w.Describe(v, kmsg.ConfigResourceTypeBroker, id, "num.partitions", "nope")
		if len(res.Configs) != 1 || res.Configs[0].Name != "num.partitions" {
			t.Errorf("v%d: two names, one of them unknown: %+v", v, res.Configs)
		}
		t.WantCode("defaults of the cluster", w.Describe(v, kmsg.ConfigResourceTypeBroker, "").ErrorCode, 0)
	}
}

func describeConfigRefusals(_ context.Context, t *T) {
	w := t.Dial()
	v := t.Max(kmsg.DescribeConfigs, Newest)
	invalid := kerr.InvalidRequest.Code
	for _, c := range []struct {
		what string
		kind kmsg.ConfigResourceType
		name string
		want int16
	}{
		{"an unknown broker", kmsg.ConfigResourceTypeBroker, "9999", invalid},
		{"a non-numeric broker ID", kmsg.ConfigResourceTypeBroker, "abc", invalid},
		{"an unknown topic", kmsg.ConfigResourceTypeTopic, t.name("compat-missing"), kerr.UnknownTopicOrPartition.Code},
		{"a topic without a name", kmsg.ConfigResourceTypeTopic, "", kerr.InvalidTopicException.Code},
		{"an invalid topic name", kmsg.ConfigResourceTypeTopic, "a b", kerr.InvalidTopicException.Code},
		{"an unknown resource type", 3, "x", invalid},
	} {
		res := w.Describe(v, c.kind, c.name)
		t.WantCode(c.what, res.ErrorCode, c.want)
		if len(res.Configs) != 0 {
			t.Errorf("%s: %d configs", c.what, len(res.Configs))
		}
	}
}

// Change is one operation on one config; an empty value is null.
type Change struct {
	Name  string
	Op    kmsg.IncrementalAlterConfigOp
	Value string
}

const (
	OpSet      = kmsg.IncrementalAlterConfigOpSet
	OpDelete   = kmsg.IncrementalAlterConfigOpDelete
	OpAppend   = kmsg.IncrementalAlterConfigOpAppend
	OpSubtract = kmsg.IncrementalAlterConfigOpSubtract
)

func Alteration(kind kmsg.ConfigResourceType, name string, changes ...Change) kmsg.IncrementalAlterConfigsRequestResource {
	res := kmsg.NewIncrementalAlterConfigsRequestResource()
	res.ResourceType, res.ResourceName = kind, name
	for _, c := range changes {
		rc := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		rc.Name, rc.Op = c.Name, c.Op
		if c.Value != "" {
			rc.Value = &c.Value
		}
		res.Configs = append(res.Configs, rc)
	}
	return res
}

func (w *Wire) Alter(version int16, validate bool, res ...kmsg.IncrementalAlterConfigsRequestResource) map[string]int16 {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources, req.ValidateOnly = res, validate
	codes := make(map[string]int16)
	for _, r := range Ask[*kmsg.IncrementalAlterConfigsResponse](w, req, version).Resources {
		codes[r.ResourceName] = r.ErrorCode
	}
	return codes
}

func (w *Wire) AlterTopic(topic string, changes ...Change) int16 {
	return w.Alter(w.T.Max(kmsg.IncrementalAlterConfigs, Newest), false, Alteration(kmsg.ConfigResourceTypeTopic, topic, changes...))[topic]
}

func alterIncrementally(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.Control()
	offered, _ := t.offers(kmsg.IncrementalAlterConfigs)
	for v := offered.Min; v <= t.Max(kmsg.IncrementalAlterConfigs, Newest); v++ {
		one := Alteration(kmsg.ConfigResourceTypeTopic, tp.Name, Change{"retention.ms", OpSet, fmt.Sprint(1_000_000 + int(v))})
		validated := Alteration(kmsg.ConfigResourceTypeTopic, tp.Name, Change{"flush.ms", OpSet, "1234"})
		t.WantCode("validate", w.Alter(v, true, validated)[tp.Name], 0)
		t.WantCode("alter", w.Alter(v, false, one)[tp.Name], 0)
		w.AwaitConfigs(tp.Name, "retention.ms", fmt.Sprintf("%d 1", 1_000_000+int(v)))
		// Changes apply in order, so the validated change would be visible by now.
		if got := w.Configs(tp.Name)["flush.ms"]; got != "9223372036854775807 5" {
			t.Errorf("v%d: the request was only validated, but flush.ms is %s", v, got)
		}
	}
	t.WantCode("set", w.AlterTopic(tp.Name, Change{"segment.ms", OpSet, "5000"}, Change{"flush.messages", OpSet, "7"}, Change{"retention.bytes", OpSet, "9000"}), 0)
	w.AwaitConfigs(tp.Name, "segment.ms", "5000 1", "flush.messages", "7 1", "retention.bytes", "9000 1")
	// A value that equals the default is still reported as set on the topic.
	t.WantCode("set to the default", w.AlterTopic(tp.Name, Change{"retention.ms", OpSet, "604800000"}, Change{"flush.messages", OpDelete, ""}), 0)
	w.AwaitConfigs(tp.Name, "retention.ms", "604800000 1", "flush.messages", "9223372036854775807 5", "segment.ms", "5000 1")
	t.WantCode("delete", w.AlterTopic(tp.Name, Change{"retention.ms", OpDelete, ""}, Change{"segment.ms", OpDelete, ""}, Change{"max.message.bytes", OpDelete, ""}), 0)
	w.AwaitConfigs(tp.Name, "retention.ms", "604800000 5", "segment.ms", "604800000 5", "max.message.bytes", "1048588 5", "retention.bytes", "9000 1")
	t.WantCode("a list", w.AlterTopic(tp.Name, Change{"leader.replication.throttled.replicas", OpSet, "0:1,1:1"}), 0)
	t.WantCode("append", w.AlterTopic(tp.Name, Change{"leader.replication.throttled.replicas", OpAppend, "2:1"}), 0)
	w.AwaitConfigs(tp.Name, "leader.replication.throttled.replicas", "0:1,1:1,2:1 1")
	t.WantCode("subtract", w.AlterTopic(tp.Name, Change{"leader.replication.throttled.replicas", OpSubtract, "1:1"}), 0)
	w.AwaitConfigs(tp.Name, "leader.replication.throttled.replicas", "0:1,2:1 1")
}

func alterRefusals(ctx context.Context, t *T) {
	tp, other := t.Topic(1), t.Topic(1)
	w := t.Control()
	v := t.Max(kmsg.IncrementalAlterConfigs, Newest)
	config, invalid := kerr.InvalidConfig.Code, kerr.InvalidRequest.Code
	for _, c := range []struct {
		what    string
		changes []Change
		want    int16
	}{
		{"an unknown config", []Change{{"no.such.config", OpSet, "1"}}, config},
		{"a value of the wrong type", []Change{{"retention.ms", OpSet, "soon"}}, config},
		{"a value out of range", []Change{{"retention.ms", OpSet, "-2"}}, config},
		{"a valid config with an invalid config", []Change{{"flush.ms", OpSet, "1234"}, {"segment.ms", OpSet, "0"}}, config},
		{"an unknown policy", []Change{{"cleanup.policy", OpSet, "nonsense"}}, config},
		{"appending to a non-list config", []Change{{"retention.ms", OpAppend, "1"}}, config},
		{"one key twice", []Change{{"retention.ms", OpSet, "1"}, {"retention.ms", OpSet, "2"}}, invalid},
		{"setting a null value", []Change{{"retention.ms", OpSet, ""}}, invalid},
	} {
		for _, validate := range []bool{true, false} {
			codes := w.Alter(v, validate, Alteration(kmsg.ConfigResourceTypeTopic, tp.Name, c.changes...))
			t.WantCode(c.what, codes[tp.Name], c.want)
		}
	}
	missing := t.name("compat-missing")
	good := Change{"flush.ms", OpSet, "4321"}
	codes := w.Alter(v, false, Alteration(kmsg.ConfigResourceTypeTopic, missing, good), Alteration(kmsg.ConfigResourceTypeTopic, other.Name, good))
	t.WantCode("an unknown topic", codes[missing], kerr.UnknownTopicOrPartition.Code)
	t.WantCode("a valid resource in the same request", codes[other.Name], 0)
	twice := Alteration(kmsg.ConfigResourceTypeTopic, tp.Name, good)
	t.WantCode("one topic twice", w.Alter(v, false, twice, twice)[tp.Name], invalid)
	w.AwaitConfigs(other.Name, "flush.ms", "4321 1")
	if got := w.Configs(tp.Name)["flush.ms"]; got != "9223372036854775807 5" {
		t.Errorf("the request was rejected, but flush.ms is %s", got)
	}
}

func alterReplaces(_ context.Context, t *T) {
	if _, ok := t.offers(kmsg.AlterConfigs); !ok {
		t.Skipf("AlterConfigs")
	}
	tp := t.Topic(1)
	w := t.Control()
	v := t.Max(kmsg.AlterConfigs, Newest)
	replace := func(validate bool, kv ...string) int16 {
		req := kmsg.NewPtrAlterConfigsRequest()
		req.ValidateOnly = validate
		res := kmsg.NewAlterConfigsRequestResource()
		res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeTopic, tp.Name
		for i := 0; i < len(kv); i += 2 {
			rc := kmsg.NewAlterConfigsRequestResourceConfig()
			rc.Name, rc.Value = kv[i], &kv[i+1]
			res.Configs = append(res.Configs, rc)
		}
		req.Resources = append(req.Resources, res)
		return Ask[*kmsg.AlterConfigsResponse](w, req, v).Resources[0].ErrorCode
	}
	t.WantCode("set two", replace(false, "retention.ms", "5000000", "segment.ms", "7000"), 0)
	w.AwaitConfigs(tp.Name, "retention.ms", "5000000 1", "segment.ms", "7000 1")
	t.WantCode("validate", replace(true, "segment.ms", "8000"), 0)
	t.WantCode("an unknown config", replace(false, "segment.ms", "8000", "no.such.config", "1"), kerr.InvalidConfig.Code)
	w.AwaitConfigs(tp.Name, "retention.ms", "5000000 1", "segment.ms", "7000 1")
	t.WantCode("set another", replace(false, "flush.ms", "9000"), 0)
	w.AwaitConfigs(tp.Name, "retention.ms", "604800000 5", "segment.ms", "604800000 5", "flush.ms", "9000 1")
}

func createWithConfigs(_ context.Context, t *T) {
	name := t.name("compat")
	rt := NewTopic(name, 1)
	for k, v := range map[string]string{"retention.ms": "600000", "segment.bytes": "1048576", "cleanup.policy": "delete"} {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = k, &v
		rt.Configs = append(rt.Configs, c)
	}
	w := t.Control()
	r := Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(false, rt), t.Max(kmsg.CreateTopics, Newest))
	t.Cleanup(func() { t.DeleteTopic(name) })
	t.WantCode("create", r.Topics[0].ErrorCode, 0)
	got := make(map[string]string)
	for _, c := range r.Topics[0].Configs {
		got[c.Name] = fmt.Sprint(*c.Value, " ", c.Source)
	}
	for k, want := range map[string]string{"retention.ms": "600000 1", "segment.bytes": "1048576 1", "cleanup.policy": "delete 1", "flush.ms": "9223372036854775807 5"} {
		if got[k] != want {
			t.Errorf("the response says %s is %q, want %q", k, got[k], want)
		}
	}
	t.Await(name, 1)
	w.AwaitConfigs(name, "retention.ms", "600000 1", "segment.bytes", "1048576 1", "cleanup.policy", "delete 1", "flush.ms", "9223372036854775807 5")
}

func configsReadBackAsSet(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.Control()
	for _, c := range [][2]string{
		{"max.message.bytes", "104857600"},
		{"max.message.bytes", "2147483647"},
		{"max.message.bytes", "0"},
		{"min.insync.replicas", "2"},
		{"retention.bytes", "-5"},
	} {
		t.WantCode(c[0]+"="+c[1], w.AlterTopic(tp.Name, Change{c[0], OpSet, c[1]}), 0)
		w.AwaitConfigs(tp.Name, c[0], c[1]+" 1")
	}
}

// validateClusterDefault only validates, because the suite may run on a cluster in use.
func validateClusterDefault(_ context.Context, t *T) {
	w := t.Control()
	validate := func(name, value string) int16 {
		return w.Alter(t.Max(kmsg.IncrementalAlterConfigs, Newest), true, Alteration(kmsg.ConfigResourceTypeBroker, "", Change{name, OpSet, value}))[""]
	}
	t.WantCode("message.max.bytes", validate("message.max.bytes", "2000000"), 0)
	t.WantCode("log.retention.ms", validate("log.retention.ms", "-1"), 0)
	t.WantCode("a read-only config", validate("log.retention.hours", "1000"), kerr.InvalidRequest.Code)
}

func maxMessageBytes(_ context.Context, t *T) {
	tp := t.createTopic(t.name("compat"), 1, map[string]*string{"max.message.bytes": kmsg.StringPtr("2000")})
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Produce, Newest)
	large := Values(strings.Repeat("x", 3000)).Encode()
	t.WantCode("3000 bytes", w.Produce(tp, v, -1, Part{0, large})[0].ErrorCode, kerr.MessageTooLarge.Code)
	t.WantCode("raise it", t.Control().AlterTopic(tp.Name, Change{"max.message.bytes", OpSet, "4000"}), 0)
	t.Until("3000 bytes are accepted", func() bool {
		return w.Produce(tp, v, -1, Part{0, large})[0].ErrorCode == 0
	})
}

func timestampLimits(_ context.Context, t *T) {
	tp := t.createTopic(t.name("compat"), 1, map[string]*string{
		"message.timestamp.before.max.ms": kmsg.StringPtr("60000"), "message.timestamp.after.max.ms": kmsg.StringPtr("60000"),
	})
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Produce, Newest)
	now := time.Now().UnixMilli()
	for what, c := range map[string]struct {
		at   int64
		want int16
	}{
		"now":                  {now, 0},
		"half a minute ahead":  {now + 30_000, 0},
		"half a minute behind": {now - 30_000, 0},
		"two minutes ahead":    {now + 120_000, kerr.InvalidTimestamp.Code},
		"two minutes behind":   {now - 120_000, kerr.InvalidTimestamp.Code},
	} {
		t.WantCode(what, w.Produce(tp, v, -1, Part{0, Values("x").At(c.at).Encode()})[0].ErrorCode, c.want)
	}
	t.WantStored(tp, 0, 3)
	// One bad timestamp rejects the whole batch, and the response identifies the record.
	b := Values("a", "b", "c").At(now)
	b.Records[1].TimestampDelta64 = 120_000
	got := w.Produce(tp, v, -1, Part{0, b.Encode()})[0]
	t.WantCode("one of three", got.ErrorCode, kerr.InvalidTimestamp.Code)
	if v >= 8 && (len(got.ErrorRecords) != 1 || got.ErrorRecords[0].RelativeOffset != 1 || got.ErrorRecords[0].ErrorMessage == nil) {
		t.Errorf("the record errors are %+v, want the second", got.ErrorRecords)
	}
	t.WantStored(tp, 0, 3)
}

// compressionType checks that batches are stored in the topic's compression.type, whichever codec
// the producer used. A batch that already has that codec is stored unchanged.
func compressionType(_ context.Context, t *T) {
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	text := strings.Repeat("so much the same ", 3000)
	for want, name := range []string{"uncompressed", "gzip", "snappy", "lz4", "zstd"} {
		tp := t.createTopic(t.name("compat"), 1, map[string]*string{"compression.type": &name})
		w := t.DialTo(t.leader(tp.Name, 0))
		for i, codec := range codecs {
			b := Values(text, "b")
			b.Codec = &codec
			sent := b.Encode()
			t.WantCode("produce", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, sent})[0].ErrorCode, 0)
			stored := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxBytes: 1 << 20, Offset: int64(2 * i)}, 0).RecordBatches
			var rb kmsg.RecordBatch
			t.Must(rb.ReadFrom(stored), "read the batch")
			if int(rb.Attributes&7) != want || rb.NumRecords != 2 {
				t.Errorf("%s: a batch sent with codec %d is stored with codec %d, %d records", name, i, rb.Attributes&7, rb.NumRecords)
			}
			if sum := crc32.Checksum(stored[batchAttributesAt:], Castagnoli); uint32(rb.CRC) != sum {
				t.Errorf("%s: CRC %08x, computed %08x", name, uint32(rb.CRC), sum)
			}
			if i == want && !slices.Equal(stored[batchAttributesAt:], sent[batchAttributesAt:]) {
				t.Errorf("%s: a batch in that codec is not stored as sent", name)
			}
		}
		records := t.ReadAll(t.ctx, tp)
		for i, r := range records {
			if i%2 == 0 && string(r.Value) != text || i%2 == 1 && string(r.Value) != "b" {
				t.Errorf("%s: record %d has a value of %d bytes", name, i, len(r.Value))
			}
		}
		if len(records) != 2*len(codecs) {
			t.Errorf("%s: %d records, want %d", name, len(records), 2*len(codecs))
		}
	}
}

// appendTimeTopic checks that a LogAppendTime topic writes the broker's time into the batch header
// and recomputes the CRC.
func appendTimeTopic(_ context.Context, t *T) {
	tp := t.createTopic(t.name("compat"), 1, map[string]*string{"message.timestamp.type": kmsg.StringPtr("LogAppendTime")})
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Produce, Newest)
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	stamps := make([]int64, 0, len(codecs))
	for _, codec := range codecs {
		b := Values("a", "b").At(1_000)
		b.Codec = &codec
		got := w.Produce(tp, v, -1, Part{0, b.Encode()})[0]
		t.WantCode("produce", got.ErrorCode, 0)
		if age := time.Since(time.UnixMilli(got.LogAppendTime)).Abs(); age > time.Minute {
			t.Errorf("log append time %d is %s away", got.LogAppendTime, age)
		}
		stamps = append(stamps, got.LogAppendTime)
	}
	f := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxBytes: 1 << 20}, 0)
	rest := f.RecordBatches
	for i := range codecs {
		var rb kmsg.RecordBatch
		if err := rb.ReadFrom(rest); err != nil {
			t.Fatalf("batch %d: %v", i, err)
		}
		if rb.Attributes&8 == 0 || rb.MaxTimestamp != stamps[i] {
			t.Errorf("batch %d: attributes %#x, max timestamp %d, want the stamp %d", i, rb.Attributes, rb.MaxTimestamp, stamps[i])
		}
		size := int(rb.Length) + 12
		if sum := crc32.Checksum(rest[batchAttributesAt:size], Castagnoli); uint32(rb.CRC) != sum {
			t.Errorf("batch %d: CRC %08x, computed %08x", i, uint32(rb.CRC), sum)
		}
		rest = rest[size:]
	}
	// A consumer sees the append time on every record.
	cl := t.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.Name: {0: kgo.NewOffset().AtStart()}}))
	for n := 0; n < 2*len(codecs); {
		fs := cl.PollFetches(t.ctx)
		t.Must(fs.Err(), "consume")
		fs.EachRecord(func(r *kgo.Record) {
			if r.Timestamp.UnixMilli() != stamps[n/2] {
				t.Errorf("offset %d has timestamp %d, want %d", r.Offset, r.Timestamp.UnixMilli(), stamps[n/2])
			}
			n++
		})
	}
}

// cleanupPolicy checks that the broker either rejects a cleanup.policy or reports it back as set.
// The broker must not silently substitute another policy.
func cleanupPolicy(_ context.Context, t *T) {
	w := t.Control()
	v := t.Max(kmsg.CreateTopics, Newest)
	for policy, may := range map[string][]int16{
		"delete":         {0},
		"compact":        {0, kerr.InvalidConfig.Code, kerr.PolicyViolation.Code},
		"compact,delete": {0, kerr.InvalidConfig.Code, kerr.PolicyViolation.Code},
		"nonsense":       {kerr.InvalidConfig.Code},
	} {
		rt := NewTopic(t.name("compat"), 1)
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = "cleanup.policy", &policy
		rt.Configs = append(rt.Configs, c)
		code := Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(false, rt), v).Topics[0].ErrorCode
		t.WantCode(policy, code, may...)
		if code != 0 {
			continue
		}
		t.Cleanup(func() { t.DeleteTopic(rt.Topic) })
		t.Await(rt.Topic, 1)
		w.AwaitConfigs(rt.Topic, "cleanup.policy", policy+" 1")
	}
}
