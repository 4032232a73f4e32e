package main

import (
	"context"
	"fmt"
	"time"

	"github.com/IBM/sarama"
)

func produceSarama(_ context.Context, brokers []string) error {
	cfg := sarama.NewConfig()
	cfg.Producer.RequiredAcks = sarama.WaitForAll
	cfg.Producer.Return.Successes = true
	cfg.Producer.Partitioner = sarama.NewManualPartitioner
	producer, err := sarama.NewAsyncProducer(brokers, cfg)
	if err != nil {
		return err
	}
	go func() {
		for {
			select {
			case m := <-producer.Successes():
				reportDelivery(m.Metadata.(string), nil)
			case e := <-producer.Errors():
				reportDelivery(e.Msg.Metadata.(string), e.Err)
			}
		}
	}()
	for records := range input {
		for _, r := range records {
			producer.Input() <- &sarama.ProducerMessage{Topic: r.topic, Partition: r.partition, Value: sarama.StringEncoder(r.id), Metadata: r.id}
		}
	}
	return nil
}

func consumeSarama(ctx context.Context, brokers []string, group string, topics []string) error {
	cfg := sarama.NewConfig()
	cfg.Consumer.Offsets.Initial = sarama.OffsetOldest
	consumer, err := sarama.NewConsumerGroup(brokers, group, cfg)
	if err != nil {
		return err
	}
	// Consume returns nil at each rebalance. Sarama's example exits after an error, but it then exits
	// on Apache Kafka too when the coordinator dies. So the checker decides whether one is acceptable.
	for {
		if err := consumer.Consume(ctx, topics, saramaHandler{}); err != nil {
			fmt.Println("gave-up", err)
			time.Sleep(time.Second)
		}
	}
}

type saramaHandler struct{}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case m, open := <-claim.Messages():
			if !open {
				return nil
			}
			fmt.Println("consumed", string(m.Value))
			session.MarkMessage(m, "")
		case <-session.Context().Done():
			return nil
		}
	}
}
