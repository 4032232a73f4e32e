// Package chaos checks that no message is lost or duplicated under faults. Run it with
// `make chaos`.
//
// A run starts two brokers on one database, with a synchronous standby, an object store and a
// proxy on every connection. All workloads run at once, while a fault injector (the nemesis)
// disrupts processes, connections and storage. Between phases of faults the load is light. Every
// workload must then resume, and a failing partition must delay no other. At the end, each workload compares its
// clients' history with the log. Command compat/mutants tests the harness with deliberately broken brokers.
//
// The larger checkers are pure functions, tested with invalid histories: checker.go and
// register.go for what workload.go records in history.go, package txncheck for Kafka transactions, and
// package sharecheck for record locks.
package chaos
