// Package suite holds the cases of the Kafka compatibility suite, which package compat publishes.
// It exports the helpers that the other tests under compat use.
//
// File map:
//
//	run.go          the list of cases, and how one is run
//	t.go            T: a case's result, clients and topics
//	wire.go         a raw connection: exact versions, exact order, strict decoding
//	batch.go        valid and malformed record batches
//	requests.go     request builders and response accessors
//	txn_producer.go a transactional producer on raw connections
//	share_member.go a share group member on raw connections
//
// The cases, one file per subject:
//
//	versions.go conn.go produce.go idempotence.go fetch.go sessions.go offsets.go offsets_topic.go
//	groups.go consumer_groups.go group_migration.go group_configs.go share_groups.go
//	admin.go configs.go compaction.go partitions.go inspect.go replicas.go names.go
//	transactions.go sasl.go acls.go quotas.go delegation_tokens.go
package suite
