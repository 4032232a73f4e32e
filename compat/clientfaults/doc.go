// Package clientfaults runs third-party Kafka clients with their default settings on three brokers,
// while a broker or PostgreSQL fails. `make client-faults` runs it, and docs/contributing/test-suites.md lists
// its variables.
//
// The directory programs has a program for each client, with one producer and one group consumer.
// Its arguments are the bootstrap addresses, the group and the topics to consume. Each line of its
// input lists records to send, by id. An id has the form TOPIC/PARTITION/NUMBER, and is also the
// record's value. The program prints one line for each event:
//
//	sent ID          it is about to pass the record to the producer
//	acked ID         the producer reported success
//	failed ID TEXT   the producer gave up, and the record may or may not be stored
//	consumed ID      the consumer returned the record
//	error TEXT       the consumer returned an error, and continues by itself
//	gave-up TEXT     the consumer has used up its retries, and the program calls it again
//	fatal TEXT       the producer or consumer has stopped
//
// A program never resends a record or replaces a producer or consumer. The checker sees only these
// events and the final log.
package clientfaults
