package kafkawire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
)

// dialAs connects a client that sends a software name, unless that is empty.
func (d *testServer) dialAs(software string) *client {
	c := d.dial()
	if software != "" {
		ask[*kmsg.ApiVersionsResponse](c, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: software, ClientSoftwareVersion: "1"})
	}
	return c
}

func TestAnyClientThatMayBeLibrdkafkaCanSubscribeToAHiddenQueue(t *testing.T) {
	t.Parallel()
	d := open(t, func(c *Config) { c.PartitionsMax = 3 })
	d.fake.topic("wide", 4)
	for software, want := range map[string]int16{
		"librdkafka": errcode.UnknownTopicOrPartition, "karafka": errcode.UnknownTopicOrPartition, "": errcode.UnknownTopicOrPartition,
		"apache-kafka-java": errcode.InvalidTopic, "kgo": errcode.InvalidTopic,
	} {
		c := d.dialAs(software)
		c.want("a consumer of "+software, ask[*kmsg.MetadataResponse](c, metadataRequest(9, false, "wide")).Topics[0].ErrorCode, want)
		c.want("a producer of "+software, ask[*kmsg.MetadataResponse](c, metadataRequest(9, true, "wide")).Topics[0].ErrorCode, errcode.InvalidTopic)
	}
}
