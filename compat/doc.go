// Package compat is a Kafka compatibility suite. Call [Run] with the addresses of any
// broker, or use `queen compat --brokers HOST:PORT`. `go test ./compat` runs the suite
// against the queen binary on a new database, or against the brokers in COMPAT_SEEDS.
//
// Every case checks a behavior of Apache Kafka and must pass against Apache Kafka (see
// package kafkanode). A case is skipped if the broker does not advertise an API it needs.
// The suite uses franz-go clients and raw connections, and imports no broker code.
//
// The cases are in internal/suite.
//
// The other directories test the queen binary from outside:
//
//	e2e/              Queen's guarantees beyond Kafka's
//	rules/            the same administrative requests through every entry point
//	manual/           the examples, tables and links of the README and docs
//	diff/             responses compared with Apache Kafka's
//	migrate/          moving from Apache Kafka with queen mirror
//	franzgo/          franz-go's own tests
//	clients/          test programs for third-party clients
//	chaos/            fault injection and the history checker
//	upgrade/          upgrades from each release
//	expect/           known failures of diff and franzgo
//	internal/harness/ the set-up that these tests share
//	broker/           runs the queen binary
//	kafkanode/        an Apache Kafka node from its published jars
//	pgmajors/         binaries of each supported PostgreSQL version
package compat
