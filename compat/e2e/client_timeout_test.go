//go:build release

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// A request that misses the client's own timeout says nothing about the database.
func TestClientTimeoutIsNoDatabaseFailure(t *testing.T) {
	t.Parallel()
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	harness.On(t, p, func(_ context.Context, k *suite.T) {
		create, grow := &kmsg.CreateTopicsRequest{TimeoutMillis: 1}, &kmsg.CreatePartitionsRequest{TimeoutMillis: 1}
		list, truncate := &kmsg.ListOffsetsRequest{TimeoutMillis: 1, ReplicaID: -1}, &kmsg.DeleteRecordsRequest{TimeoutMillis: 1}
		remove := &kmsg.DeleteTopicsRequest{TimeoutMillis: 1}
		w := k.Dial()
		for i := range 20 {
			tp := k.Topic(1)
			w.Produce(tp, 9, -1, suite.Part{Records: suite.Values("v").Encode()})
			create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: fmt.Sprint("new-", i), NumPartitions: 1, ReplicationFactor: 1})
			grow.Topics = append(grow.Topics, kmsg.CreatePartitionsRequestTopic{Topic: tp.Name, Count: 2})
			list.Topics = append(list.Topics, kmsg.ListOffsetsRequestTopic{Topic: tp.Name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: 1}}})
			truncate.Topics = append(truncate.Topics, kmsg.DeleteRecordsRequestTopic{Topic: tp.Name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}})
			remove.TopicNames = append(remove.TopicNames, tp.Name, fmt.Sprint("missing-", i)) // the second needs a lookup
		}
		timeouts := map[string]int{}
		check := func(request string, code int16, message *string) {
			k.WantCode(request, code, 0, kerr.RequestTimedOut.Code)
			if message != nil && strings.Contains(*message, "unavailable") {
				k.Errorf("%s: %s", request, *message)
			}
			if code != 0 {
				timeouts[request]++
			}
		}
		for _, r := range suite.Ask[*kmsg.CreateTopicsResponse](w, create, 7).Topics {
			check("CreateTopics", r.ErrorCode, r.ErrorMessage)
		}
		for _, r := range suite.Ask[*kmsg.CreatePartitionsResponse](w, grow, 3).Topics {
			check("CreatePartitions", r.ErrorCode, r.ErrorMessage)
		}
		for _, r := range suite.Ask[*kmsg.ListOffsetsResponse](w, list, 10).Topics {
			check("ListOffsets", r.Partitions[0].ErrorCode, nil)
		}
		for _, r := range suite.Ask[*kmsg.DeleteRecordsResponse](w, truncate, 2).Topics {
			check("DeleteRecords", r.Partitions[0].ErrorCode, nil)
		}
		for _, r := range suite.Ask[*kmsg.DeleteTopicsResponse](w, remove, 5).Topics {
			if r.ErrorCode != kerr.UnknownTopicOrPartition.Code {
				check("DeleteTopics", r.ErrorCode, r.ErrorMessage)
			}
		}
		if len(timeouts) == 0 {
			k.Errorf("no request timed out")
		}
		k.Notef("timeouts: %v", timeouts)
	})
	for line := range strings.Lines(p.Log()) {
		if strings.Contains(line, "database call failed") || strings.Contains(line, "unexpected error") || strings.Contains(line, "level=ERROR") {
			t.Errorf("the broker logged: %s", line)
		}
	}
}
