// Package queen is the broker's engine: queues, partitions, consumer groups and
// deduplication on one PostgreSQL log. The Kafka listener (package kafkawire) and
// the HTTP API (package httpapi) translate requests into calls of an [Engine]'s [Services].
//
// Migrate and open the database with package store, then open an engine on it:
//
//	engine, err := queen.Open(ctx, queen.Config{DB: db, Broker: queen.BrokerConfig{ID: -1}})
//	if err != nil {
//		return err
//	}
//	defer engine.Close(ctx)
//	results := engine.Push(ctx, []queen.Message{{Queue: "orders", ID: []byte("order-1"), Value: payload}})
//
// This engine has no address. Beside brokers on the same schema, it leads no partition,
// coordinates no Kafka group and is not in Kafka metadata. To serve Kafka clients, use package
// queen/broker, or set Host and Port in [BrokerConfig].
//
// Nothing is acknowledged before PostgreSQL has committed it. [ErrOutcomeUnknown]
// means that a write may have been committed: retry it with the same id.
//
// # Terms
//
//	queue           a named set of partitions; a topic to Kafka clients
//	partition       one ordered log, with a name for HTTP and a number for Kafka
//	segment         one row of the log: the record batches of one flush
//	transaction id  the id that a client gives a message, used for deduplication
//	message id      a UUIDv7 that the broker assigns; the transaction id if the client gave none
//	dedup window    how long a stored id is recognized as a duplicate
//	cursor          a group's committed offset in a partition
//	lease           a batch that one HTTP consumer holds for a limited time
//	dead letter     a message that a group rejected, or failed too often
//	database epoch  a counter that rises with each restart, failover or restore of
//	                PostgreSQL; Kafka clients see it as the leader epoch
//
// # Layout
//
// This package builds the services in the directory internal, and has the calls that a program needs to push, pop and
// acknowledge. Package [queenmq/queen/queentype] documents their arguments, results and errors. Start with
// internal/writer for the write path and internal/reader for the read path.
// docs/architecture.md describes how they work together.
package queen
