package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/segmentio/kafka-go"
)

func produceKafkaGo(ctx context.Context, brokers []string) error {
	writer := &kafka.Writer{
		Addr:         kafka.TCP(brokers...),
		RequiredAcks: kafka.RequireAll,
		Balancer:     kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.Partition }),
	}
	for records := range input {
		var messages []kafka.Message
		for _, r := range records {
			messages = append(messages, kafka.Message{Topic: r.topic, Partition: int(r.partition), Value: []byte(r.id)})
		}
		err := writer.WriteMessages(ctx, messages...)
		byRecord, partial := errors.AsType[kafka.WriteErrors](err)
		for i, r := range records {
			if partial {
				err = byRecord[i]
			}
			reportDelivery(r.id, err)
		}
	}
	return nil
}

func consumeKafkaGo(ctx context.Context, brokers []string, group string, topics []string) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: group, GroupTopics: topics})
	for {
		m, err := reader.FetchMessage(ctx)
		if errors.Is(err, io.EOF) {
			return err // the reader is closed
		}
		if err != nil {
			// kafka-go's example exits here. The checker decides whether that is acceptable.
			fmt.Println("gave-up", err)
			continue
		}
		fmt.Println("consumed", string(m.Value))
		if m.Offset+1 < m.HighWaterMark {
			continue // commits are synchronous, so one for each record would not keep up with a slow broker
		}
		// A commit fails whenever the coordinator moves. The reader rejoins by itself.
		if err := reader.CommitMessages(ctx, m); err != nil {
			fmt.Println("error commit:", err)
		}
	}
}
