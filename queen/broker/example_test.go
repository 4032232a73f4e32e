package broker_test

import (
	"context"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen"
	"queenmq/queen/broker"
)

// Start a broker on free ports, push a message from Go, and read it with a Kafka client.
func Example() {
	ctx := context.Background()
	b, err := broker.Start(ctx, broker.Config{DatabaseURL: databaseURL(), KafkaAddr: "127.0.0.1:0", HTTPAddr: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = b.Close(ctx) }()

	if pushed := b.Engine().Push(ctx, []queen.Message{{Queue: "greetings", Value: []byte("hello")}}); pushed[0].Err != nil {
		log.Fatal(pushed[0].Err)
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()), kgo.ConsumeTopics("greetings"))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { fmt.Printf("%s: %s\n", r.Topic, r.Value) })
	// Output: greetings: hello
}

func ExampleDefaultSettings() {
	settings := broker.DefaultSettings()
	settings.KafkaMaxPartitions = 8
	settings.KafkaDefaultPartitions = 12
	fmt.Println(broker.Config{Settings: settings}.Validate())
	// Output: --kafka-default-partitions is 12, must be 1 to 8
}
