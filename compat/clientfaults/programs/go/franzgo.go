package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

func produceFranzGo(ctx context.Context, brokers []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	for records := range input {
		for _, r := range records {
			client.Produce(ctx, &kgo.Record{Topic: r.topic, Partition: r.partition, Value: []byte(r.id)},
				func(_ *kgo.Record, err error) { reportDelivery(r.id, err) })
		}
	}
	return nil
}

func consumeFranzGo(ctx context.Context, brokers []string, group string, topics []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topics...))
	if err != nil {
		return err
	}
	for {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Println("error", err) })
		fetches.EachRecord(func(r *kgo.Record) { fmt.Println("consumed", string(r.Value)) })
	}
}
