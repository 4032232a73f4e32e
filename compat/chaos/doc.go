// Package chaos checks that no message is lost or duplicated under faults. Run it with
// `make chaos`.
//
// A run starts two brokers on one database, with a synchronous standby, an object store and a
// proxy on every connection. All workloads run at once, while a fault injector (the nemesis)
// disrupts processes, connections and storage. Between phases of faults the load is light. Every
// workload must then resume, and a failing partition must delay no other. At the end, each workload compares its
// clients' history with the log. Command compat/mutants tests the harness with deliberately broken brokers.
//
//	chaos_test.go      the course of a run, and the list of workloads
//	scenario_test.go   what the workloads share
//	load_test.go       the full load for safety, and the light load for progress
//	isolation_test.go  the checks with one failing partition
//	dedup_cache_test.go    how the brokers run with the dedup cache on, off and too small
//	dedup_history_test.go  what the workloads with header ids share
//	site.go, proxy.go  the brokers, and proxies that delay, cut, refuse or drop traffic
//	transport.go       how clients connect and log in
//	trap.go            how a proxy holds one SQL call, or drops its response
//	nemesis.go         the fault schedule
//	faults.go          faults of processes and connections
//	standby_test.go, bucket_test.go, disk_test.go  the dependencies and their faults
//	cluster*.go        the same workloads on the reference cluster, for `make cluster-test`
//
// The larger checkers are pure functions, tested with invalid histories: checker.go and
// register.go for what workload.go records in history.go, package txncheck for Kafka transactions, and
// package sharecheck for record locks.
package chaos
