package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"
	"steps"
)

// transactions alternates commits and aborts, each with a record and an offset.
func (p *program) transactions(ctx context.Context) error {
	name := steps.Name("sarama-txn") // of the topic, the group and the transactional id
	c := config()
	c.Producer.Idempotent, c.Net.MaxOpenRequests, c.Producer.Transaction.ID = true, 1, name
	c.Consumer.IsolationLevel = sarama.ReadCommitted
	admin, err := sarama.NewClusterAdmin(p.brokers, c)
	if err != nil {
		return err
	}
	defer admin.Close()
	if err := admin.CreateTopic(name, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false); err != nil {
		return err
	}
	producer, err := sarama.NewSyncProducer(p.brokers, c)
	if err != nil {
		return err
	}
	defer producer.Close()
	for i, end := range []func() error{producer.CommitTxn, producer.AbortTxn, producer.CommitTxn, producer.AbortTxn} {
		if err := errors.Join(
			producer.BeginTxn(),
			producer.SendMessages([]*sarama.ProducerMessage{{Topic: name, Value: sarama.StringEncoder(fmt.Sprint(i))}}),
			producer.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{name: {{Offset: int64(i)}}}, name),
			end(),
		); err != nil {
			return fmt.Errorf("transaction %d: %w", i, err)
		}
	}
	got, err := p.read(ctx, c, name, 2)
	if err != nil {
		return err
	}
	if string(got[0].Value) != "0" || string(got[1].Value) != "2" {
		return fmt.Errorf("read %s and %s, want 0 and 2", got[0].Value, got[1].Value)
	}
	offsets, err := admin.ListConsumerGroupOffsets(name, map[string][]int32{name: {0}})
	if err != nil {
		return err
	}
	if b := offsets.GetBlock(name, 0); b == nil || b.Offset != 2 {
		return fmt.Errorf("committed offset %+v, want 2", b)
	}
	return admin.DeleteTopic(name)
}
