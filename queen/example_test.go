package queen_test

import (
	"context"
	"fmt"
	"log"

	"queenmq/queen"
	"queenmq/store"
)

// Open an engine, push a message twice, then pop and acknowledge it.
func Example() {
	ctx := context.Background()
	cfg := store.Config{URL: databaseURL(), Schema: "shop"}
	if err := store.Migrate(ctx, cfg); err != nil {
		log.Fatal(err)
	}
	db, err := store.Open(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	engine, err := queen.Open(ctx, queen.Config{DB: db, Broker: queen.BrokerConfig{ID: -1}})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = engine.Close(ctx) }()

	order := queen.Message{Queue: "orders", ID: []byte("order-1"), Value: []byte(`{"total":42}`)}
	for range 2 {
		pushed := engine.Push(ctx, []queen.Message{order})[0]
		if pushed.Err != nil {
			log.Fatal(pushed.Err)
		}
		fmt.Println(pushed.Status, "at offset", pushed.Offset)
	}

	batches, err := engine.Pop(ctx, queen.PopRequest{Queue: "orders", Group: "billing", Batch: 10})
	if err != nil {
		log.Fatal(err)
	}
	for _, batch := range batches {
		for _, m := range batch.Messages {
			acked := engine.Ack(ctx, []queen.Ack{{
				TransactionID: m.TransactionID, PartitionID: batch.PartitionID,
				LeaseID: batch.LeaseID, Group: batch.Group, Status: queen.AckCompleted,
			}})[0]
			if acked.Err != nil {
				log.Fatal(acked.Err)
			}
			fmt.Printf("completed %s %s\n", m.TransactionID, m.Value)
		}
	}
	// Output:
	// queued at offset 0
	// duplicate at offset 0
	// completed order-1 {"total":42}
}
