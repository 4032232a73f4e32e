//go:build release

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
)

// adminSession runs commands and Kafka clients against one broker.
type adminSession struct {
	*testing.T
	kafka, url string
}

// run checks a command's exit code and that its output contains want. It returns stdout.
func (s adminSession) run(wantCode int, want, line string) string {
	s.Helper()
	code, out, log := runQueen(append(strings.Fields(line), "--url", s.url)...)
	if code != wantCode || !strings.Contains(out+log, want) {
		s.Fatalf("queen %s: code %d, stdout %s, stderr %s; want code %d and %q", line, code, out, log, wantCode, want)
	}
	return out
}

func (s adminSession) connect(opts ...kgo.Opt) *kgo.Client {
	s.Helper()
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.kafka))...)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(c.Close)
	return c
}

func (s adminSession) request(req kmsg.Request) kmsg.Response {
	s.Helper()
	resp, err := s.connect().SeedBrokers()[0].Request(s.Context(), req)
	if err != nil {
		s.Fatal(err)
	}
	return resp
}

func TestGroupAndQuotaCommandsAgreeWithKafka(t *testing.T) {
	t.Parallel()
	addresses := readyPattern.FindStringSubmatch(serve(t, openTempDir(t), "--kafka-group-session=50s").ready)
	for name, test := range map[string]func(adminSession){
		"members": describeLiveGroups, "idle": describeIdleShareGroup, "pages": describeManyPartitions,
		"configs": exchangeGroupConfigs, "quotas": exchangeQuotas,
	} {
		t.Run(name, func(t *testing.T) { test(adminSession{t, addresses[1], "http://" + addresses[2]}) })
	}
}

type describedGroup struct {
	api.GroupMembers
	Partitions []struct {
		api.GroupPartition
		Owners []string
	}
}

func (s adminSession) describe(group string) (d describedGroup) {
	s.Helper()
	if code, out, _ := runQueen("group", "describe", group, "--url", s.url); code == 0 {
		if err := json.Unmarshal([]byte(out), &d); err != nil {
			s.Fatal(err)
		}
	}
	return d
}

// await describes a group until it meets a condition.
func (s adminSession) await(group string, done func(describedGroup) bool) describedGroup {
	s.Helper()
	var d describedGroup
	poll.NoError(s, "group "+group, func() error {
		d = s.describe(group)
		if !done(d) {
			return fmt.Errorf("it is still %+v", d)
		}
		return nil
	})
	return d
}

// None of the groups commits, and the client id holds an escape sequence.
func describeLiveGroups(s adminSession) {
	s.run(0, "", "topic create live -p 2")
	s.run(3, "has no members and no committed offsets", "group describe classic")
	for protocol, opts := range map[string][]kgo.Opt{
		"classic":  {kgo.ConsumerGroup("classic"), kgo.DisableAutoCommit(), kgo.InstanceID("static")},
		"consumer": {kgo.ConsumerGroup("consumer"), kgo.DisableAutoCommit(), kgo.ServerSideBalancer()},
		"share":    {kgo.ShareGroup("share")},
	} {
		s.connect(append(opts, kgo.ConsumeTopics("live"), kgo.ClientID("app\x1b[2J"))...)
		d := s.await(protocol, func(d describedGroup) bool { return len(d.Partitions) == 2 && len(d.Partitions[1].Owners) > 0 })
		m := d.Members[0]
		if *d.Protocol != protocol || m.ClientID != "app\x1b[2J" || m.Host != "127.0.0.1" || (m.InstanceID != nil) != (protocol == "classic") ||
			fmt.Sprint(m.Assignments) != "[{live [0 1]}]" || !slices.Equal(d.Partitions[0].Owners, []string{m.ID}) {
			s.Errorf("%s: %+v", protocol, d)
		}
		if out := s.run(0, `app\x1b[2J`, "group describe -o table "+protocol); strings.Contains(out, "\x1b") {
			s.Errorf("the table is not escaped: %q", out)
		}
	}
}

func describeIdleShareGroup(s adminSession) {
	s.run(0, "", "topic create jobs -p 1")
	s.run(0, "", "push jobs 1")
	s.run(0, "", "group alter-config workers --set share.auto.offset.reset=earliest")
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	c := s.connect(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	if got := c.PollFetches(ctx); got.NumRecords() != 1 {
		s.Fatalf("%d records, want 1: %v", got.NumRecords(), got.Err())
	}
	c.Close()
	s.await("workers", func(d describedGroup) bool {
		return d.State == "Empty" && len(d.Members) == 0 && len(d.Partitions) == 1
	})
}

// The group's name is also a segment of another route.
func describeManyPartitions(s adminSession) {
	for _, topic := range []string{"wide-a", "wide-b"} {
		s.run(0, "", "topic create -p 5001 "+topic)
		s.run(0, "", "group seek --to-end lagging "+topic)
	}
	s.run(0, `"next":{`, "group get lagging")
	if d := s.describe("lagging"); d.State != "Empty" || len(d.Members) != 0 || len(d.Partitions) != 10002 {
		s.Errorf("state %q, %d members, %d partitions; want Empty, 0 and 10002", d.State, len(d.Members), len(d.Partitions))
	}
}

func exchangeGroupConfigs(s adminSession) {
	const id, name = "a\tb", "__kafka_group:a^Ib"
	s.run(0, "consumer.session.timeout.ms       default  50000", "group configs -o table "+name)
	s.run(0, "", "group alter-config --set share.record.lock.duration.ms=45s "+name)
	got := s.request(&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id, ConfigNames: []string{"share.record.lock.duration.ms"}},
	}}).(*kmsg.DescribeConfigsResponse).Resources[0]
	if len(got.Configs) != 1 || *got.Configs[0].Value != "45000" || got.Configs[0].Source != kmsg.ConfigSourceGroupConfig {
		s.Errorf("Kafka describes %+v", got)
	}
	s.request(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.delivery.count.limit", Value: new("7")}},
	}}})
	s.run(0, "share.delivery.count.limit        group    7", "group configs -o table "+name)
	s.run(0, `"overridden":["share.record.lock.duration.ms"]`, "group alter-config --delete share.delivery.count.limit "+name)
	s.run(0, "is stored, but has no effect", "group alter-config g --set share.assignment.interval.ms=1s")
	s.run(2, "repeat --set", "group alter-config g --set a=1,b=2")
}

func exchangeQuotas(s adminSession) {
	s.run(0, "use --default-user", "quota set --for-user default producer_byte_rate=10MB")
	got := s.request(&kmsg.DescribeClientQuotasRequest{}).(*kmsg.DescribeClientQuotasResponse).Entries
	if len(got) != 1 || got[0].Entity[0].Name == nil || *got[0].Entity[0].Name != "default" || got[0].Values[0].Value != 10e6 {
		s.Errorf("Kafka describes %+v", got)
	}
	s.request(&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "request_percentage", Value: 50}},
	}}})
	s.run(0, `(default)  -          request_percentage  50 (no effect)
"default"  -          producer_byte_rate  10000000`, "quota list -o table")
	s.run(0, `{"quotas":[{"user":"default","limits":{"producer_byte_rate":10000000}}]}`, "quota list --for-user default")
	s.run(1, "unknown quota", "quota remove --default-user producer_rate")
	s.run(3, "no such quota", "quota remove --default-user producer_byte_rate")
	s.run(0, "", "quota remove --default-user")
	s.run(3, "no such quota", "quota remove --default-user")
	s.run(0, `{"quotas":[{"user":"default",`, "quota list")
	s.run(2, "--for-user", "quota set producer_byte_rate=1")
}
