// Package compat is a Kafka compatibility suite. Call [Run] with the addresses of any
// broker, or use `queen compat --brokers HOST:PORT`. `go test ./compat` runs the suite
// against the queen binary on a new database, or against the brokers in COMPAT_SEEDS.
//
// Every case checks a behavior of Apache Kafka and must pass against Apache Kafka (see
// package kafkanode). A case is skipped if the broker does not advertise an API it needs.
// The suite uses franz-go clients and raw connections, and imports no broker code.
//
// File map:
//
//	suite.go        Case, Options, Run, Report
//	t.go            T: a case's result, clients and topics
//	wire.go         a raw connection: exact versions, exact order, strict decoding
//	batch.go        valid and malformed record batches
//	requests.go     request builders and response accessors
//	txn_producer.go a transactional producer on raw connections
//	share_member.go a share group member on raw connections
//	versions.go conn.go produce.go idempotence.go fetch.go sessions.go
//	offsets.go groups.go consumer_groups.go admin.go names.go transactions.go sasl.go acls.go quotas.go
//	group_migration.go group_configs.go
//	configs.go compaction.go partitions.go inspect.go share_groups.go   the cases, one file per subject
//	kgo_test.go     franz-go's own tests (make kgo); expect/kgo.txt lists known failures
//	broker/         runs the queen binary for end-to-end tests
//	login/          TLS settings and credentials of clients
//	chaos/          fault injection and the history checker
//	kafkanode/      an Apache Kafka node from its published jars
//	pgmajors/       binaries of each supported PostgreSQL version
//	clients/        test programs for third-party clients
//
// Other tests (shape_test.go, dedup_test.go, restart_test.go, packed_test.go,
// limits_test.go, kcat_test.go) check Queen's guarantees beyond Kafka's.
// diff_test.go (build tag java) compares responses with Apache Kafka's. cost_test.go and
// snapshot_test.go (build tag cost) measure how the cost per message changes with scale
// (make scale) and beside a long transaction (make snapshot).
package compat
