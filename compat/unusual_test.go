//go:build long

package compat

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/unusual"
)

// basicCases matches the cases that list topics or groups, and a plain one of each kind of client.
var basicCases = strings.Join([]string{
	"^admin/(create-describe-delete|metadata-null-is-all)", "^inspect/(topic-partitions-in-pages|log-dirs|no-election|reassignments)",
	"^produce/(idempotent-client-in-order|auto-create-only)", "^fetch/new-data-wakes", "^groups/(resume-where-it-stopped|list-with-filters)",
	"^offsets/commit-and-fetch", "^consumer-groups/(a-member-has-everything|an-expression-finds-topics)", "^share-groups/client-gets-every-record",
	"^txn/describe-and-list", "^versions/everything-advertised-works",
}, "|")

func TestUnusualQueuesDisturbNoKafkaClient(t *testing.T) {
	t.Parallel()
	const partitionsMax = 100
	ctx := harness.Within(t, harness.CaseMax)
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), Args: []string{"--kafka-max-partitions", strconv.Itoa(partitionsMax)}})
	cl := harness.Kafka(t, p)
	adm := kadm.NewClient(cl)
	must := func(what string, errs ...error) {
		t.Helper()
		for _, err := range errs {
			if err != nil {
				t.Fatalf("%s: %v", what, err)
			}
		}
	}

	// A share group read these queues before Kafka clients lost them.
	var shared kadm.Offsets
	for _, name := range []string{unusual.DeletesIdle, unusual.TooWide} {
		harness.Push(ctx, t, p, harness.Item{Queue: name, Partition: "order-0", Payload: 1})
		shared.AddOffset(name, 0, 0, -1)
	}
	altered, err := adm.AlterShareGroupOffsets(ctx, "unusual-share", shared)
	must("start a share group", err, altered.Error())
	must("create", unusual.Create(ctx, p.HTTP, partitionsMax))

	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
	must("list topics", err)
	var names []string
	for _, topic := range metadata.Topics {
		must(*topic.Topic, kerr.ErrorForCode(topic.ErrorCode))
		names = append(names, *topic.Topic)
	}
	wantListed := func(what string, topics ...string) {
		t.Helper()
		for _, topic := range topics {
			if !slices.Contains(names, topic) {
				t.Errorf("%s has %q, which is not in the list of topics", what, topic)
			}
		}
	}
	if !slices.Contains(names, "unusual-jobs") || !slices.Contains(names, "unusual-mirror") {
		t.Errorf("usable queues are missing from %q", names)
	}
	described, err := kmsg.NewPtrDescribeTopicPartitionsRequest().RequestWith(ctx, cl)
	must("describe topics", err)
	for _, topic := range described.Topics {
		must(*topic.Topic, kerr.ErrorForCode(topic.ErrorCode))
	}
	configs, err := adm.DescribeTopicConfigs(ctx, names...)
	must("describe configs", err)
	for _, c := range configs {
		must(c.Name, c.Err)
	}
	dirs, err := adm.DescribeAllLogDirs(ctx, nil)
	must("describe log dirs", err)
	dirs.Each(func(d kadm.DescribedLogDir) {
		must("log dir", d.Err)
		d.Topics.Each(func(p kadm.DescribedLogDirPartition) { wantListed("DescribeLogDirs", p.Topic) })
	})
	offsets, err := adm.FetchOffsets(ctx, unusual.Group)
	must("fetch offsets", err, offsets.Error())
	wantListed("OffsetFetch", offsets.Partitions().Topics()...)
	if _, ok := offsets["unusual-dedup"]; !ok {
		t.Errorf("the offsets of usable queues are missing: %v", offsets)
	}
	ends, err := adm.ListEndOffsets(ctx, names...)
	must("list end offsets", err, ends.Error())
	shares := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	shares.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "unusual-share"}}
	shareOffsets, err := shares.RequestWith(ctx, cl)
	must("describe share offsets", err)
	must("describe share offsets", kerr.ErrorForCode(shareOffsets.Groups[0].ErrorCode))
	for _, topic := range shareOffsets.Groups[0].Topics {
		wantListed("DescribeShareGroupOffsets", topic.Topic)
	}

	for _, name := range []string{unusual.DeletesIdle, unusual.TooWide, unusual.BadName} {
		named := kmsg.NewPtrMetadataRequest()
		named.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
		resp, err := named.RequestWith(ctx, cl)
		must(name, err)
		if code := resp.Topics[0].ErrorCode; code != kerr.InvalidTopicException.Code {
			t.Errorf("Metadata for %q: error %d, want INVALID_TOPIC_EXCEPTION", name, code)
		}
	}

	// A librdkafka consumer would read none of its other topics after that error.
	librdkafka := harness.Kafka(t, p, kgo.SoftwareNameAndVersion("karafka", "2")) // a wrapper's own name
	for producer, want := range map[bool]*kerr.Error{false: kerr.UnknownTopicOrPartition, true: kerr.InvalidTopicException} {
		named := kmsg.NewPtrMetadataRequest()
		named.Topics, named.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: new(unusual.DeletesIdle)}}, producer
		resp, err := named.RequestWith(ctx, librdkafka.SeedBrokers()[0])
		must("librdkafka's Metadata", err)
		if code := resp.Topics[0].ErrorCode; code != want.Code {
			t.Errorf("Metadata for librdkafka, as a producer %v: error %d, want %s", producer, code, want.Message)
		}
	}

	report, err := Run(ctx, Options{Brokers: []string{p.Kafka}, Filter: basicCases, Timeout: harness.CaseMax})
	must("run the basic cases", err)
	for _, r := range report.Cases {
		if r.Result != Pass {
			t.Errorf("%s: %s: %s", r.Name, r.Result, r.Detail)
		}
	}
}
