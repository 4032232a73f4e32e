// Package soak runs every feature that stores something at a fixed rate for an hour, and checks that
// PostgreSQL, the bucket and the brokers stop growing. PostgreSQL's transaction ids, multixact ids
// and multixact member offsets wrap around during the run. `make soak` runs it (build tag soak).
//
//	SOAK_TIME     the length of the run; default 1h. Growth is not judged in a shorter run
//	SOAK_SAMPLES  a file that receives every sample during the run, as CSV
//
// File map:
//
//	soak_test.go       the run and its assertions
//	servers_test.go    PostgreSQL, SeaweedFS and the brokers
//	load_test.go       pacing, errors and latencies of the workloads
//	kafka_test.go      Kafka workloads
//	http_test.go       HTTP workloads
//	sql_test.go        SQL workloads, and the ageing of rows with a long fixed expiry
//	pending_test.go    messages that have yet to be consumed
//	sample_test.go     the measurements
//	report_test.go     the table of results
//	trend_test.go      the rule that decides whether a series levels off
package soak
