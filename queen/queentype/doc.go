// Package queentype defines the requests, results and other value types of the engine. Package
// queen has an alias of each under the same name, so a program need not import this package.
// Errors, limits and functions that the comments name are in package queen.
//
//	cluster.go             brokers and coordinators
//	queues.go              queues and partitions
//	options.go             queue options
//	messages.go            native messages and their ids
//	write.go               appending Kafka record batches
//	read.go                reading by offset or time
//	read_session.go        reading only the partitions that have changed
//	delivery.go            popping and acknowledging messages
//	deadletters.go         dead letters
//	jobs.go                single jobs, as a group sees them
//	groups.go              committed offsets
//	group_configs.go       the configs of groups
//	share.go               share groups
//	lag.go                 lag and depth
//	transaction.go         native transactions
//	kafka_transactions.go  Kafka transactions
//	kv.go                  the key-value store
//	timers.go              timers
//	mirror.go              topics that are copied from Kafka
//	storage.go             the object store
//	inspect.go             id search and write totals
//	monitor.go             usage of queues and groups
package queentype
