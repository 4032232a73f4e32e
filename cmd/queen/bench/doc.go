// Package bench generates load for a broker or for PostgreSQL itself. Build one or two
// [Side] values (a workload and its target), pass them to [Run] with a [Plan], and print
// the outcome with a [Report].
//
// It is for Queen's own packages, and may change in any release.
//
// Two sides run in alternating rounds, in the order A B B A A B, so that changes in
// machine load affect both. Each pair of rounds gives a ratio, and the result is the median
// ratio. Every report includes the hardware and settings it was measured with.
//
// Most workloads are closed-loop: clients limit their requests in flight, so the latency
// is that of a saturated system. [E2E] is open-loop: it sends on a fixed schedule and
// measures latency from each record's scheduled time.
//
// Workloads:
//
//	kafka.go       Kafka produce
//	commit.go      Kafka offset commits
//	consume.go     Kafka consume
//	e2e.go         Kafka end-to-end latency
//	txn.go         Kafka transactions
//	share.go       Kafka share groups
//	push.go        HTTP push
//	pop.go         HTTP pop and acknowledge
//	engine.go      push to an in-process engine
//	rows.go        one PostgreSQL row per message, without a broker
//	baseline.go    the same bytes in large PostgreSQL rows, without a broker
//
// Load generation:
//
//	payload.go     message IDs, batches, and unique values with an embedded checksum
//	clients.go     concurrent clients
//	sleep_*.go     sleeping more precisely than the runtime's timers
//	database.go    the scratch schema or tables, checkpoints and server settings
//
// Measurement:
//
//	compare.go     rounds and their order
//	meter.go       the pace, throughput and latency of a round, and the IDs that it has read
//	ratio.go       ratios between the two sides
//	conditions.go  CPU, settings and disk sync latency
//	report.go      text and JSON reports
//	table.go       several reports in one table
//	progress.go    the progress line
package bench
