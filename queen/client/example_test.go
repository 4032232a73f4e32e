package client_test

import (
	"context"
	"fmt"
	"log"
	"net/url"

	"queenmq/queen/client"
)

func Example() {
	brokerURL, stop := startBroker() // such as http://127.0.0.1:6632
	defer stop()

	ctx := context.Background()
	c, err := client.New(client.Config{URL: brokerURL})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	// The second copy of a message is recognized by its id.
	order := []byte(`{"queue":"orders","transactionId":"order-1","payload":{"total": 30}}`)
	pushed, err := c.Push(ctx, order, order)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(pushed[0].Status, pushed[1].Status)

	batch, err := c.Pop(ctx, "orders", "", url.Values{"consumerGroup": {"billing"}})
	if err != nil {
		log.Fatal(err)
	}
	for _, m := range batch.Messages {
		acked, err := c.Ack(ctx, m.Ack("completed"))
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %s acknowledged: %t\n", *m.TransactionID, m.Data, acked[0].Success)
	}

	if _, err := c.Queue(ctx, "invoices"); client.HasCode(err, "unknown_queue") {
		fmt.Println(err)
	}
	// Output:
	// queued duplicate
	// order-1 {"total": 30} acknowledged: true
	// unknown queue: "invoices"
}
