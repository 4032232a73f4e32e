// Command client-faults runs the producer and consumer of the Go client that its first argument
// names. ../../doc.go describes the other arguments, the input and the output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
)

var clients = map[string]struct {
	produce func(ctx context.Context, brokers []string) error
	consume func(ctx context.Context, brokers []string, group string, topics []string) error
}{
	"sarama":   {produceSarama, consumeSarama},
	"kafka-go": {produceKafkaGo, consumeKafkaGo},
	"franz-go": {produceFranzGo, consumeFranzGo},
}

func main() {
	ctx, client, brokers := context.Background(), clients[os.Args[1]], strings.Split(os.Args[2], ",")
	go func() {
		err := client.consume(ctx, brokers, os.Args[3], os.Args[4:])
		fmt.Println("fatal consumer:", err)
	}()
	if err := client.produce(ctx, brokers); err != nil {
		fmt.Println("fatal producer:", err)
	}
}

type record struct {
	id, topic string
	partition int32
}

// input yields the records of each input line, after reporting them as sent.
func input(yield func([]record) bool) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var records []record
		for id := range strings.FieldsSeq(lines.Text()) {
			parts := strings.Split(id, "/")
			partition, err := strconv.ParseInt(parts[1], 10, 32)
			if err != nil {
				log.Fatal(err)
			}
			fmt.Println("sent", id)
			records = append(records, record{id, parts[0], int32(partition)})
		}
		if !yield(records) {
			return
		}
	}
}

func reportDelivery(id string, err error) {
	if err != nil {
		fmt.Println("failed", id, err)
		return
	}
	fmt.Println("acked", id)
}
