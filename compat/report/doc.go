// Command report measures the figures of compat/report/RESULTS.md. Run it with `make bench NAME=report`, or
// print only the small operations with `make bench NAME=river`. It is a module of its own, so that
// Queen does not depend on River or NATS.
//
// A table lists comparisons, each of a load on Queen and on a peer in alternating rounds. The loads
// and the statistics are those of `queen bench`.
//
//	main.go        the flags, and the loop over the tables
//	tables.go      the tables of the page
//	steady_jobs.go  single jobs at fixed rates
//	snapshot.go    jobs beside a long transaction
//	job_systems.go  the queues and workers of those two tables
//	job_sides.go   measuring their cost per job
//	complete.go    handlers that complete a job in the transaction of its effect
//	complete_systems.go  the workers of that table
//	sink.go        queen sink, COPY and a consumer that write a backlog to a table
//	java.go        the loads of Apache Kafka's Java clients
//	jvm.go         running those clients, which are in Loads.java
//	application.go  pgbench as an application in Queen's database
//	neighbors.go   the loads on Queen beside that application
//	commit_rate.go  the commits of an application that calls queen.push
//	small.go       the loads of single messages, jobs and commits
//	streams.go     Kafka loads
//	river.go       River's loads
//	go_worker.go   the load of package client's worker
//	workers.go     Python and Node workers, which are processes
//	worker_systems.go  their queues and their peers, whose scripts are in workers/
//	pools.go           workers of many queues, and the delay of an urgent job
//	django.go          the Django backend and its peers, whose project is in django/
//	live_workers.go  HTTP workers beside their producers
//	brokers.go     three brokers against one
//	key_order.go   groups that keep order by key
//	nisshi.go      the optional comparison with nisshi
//	secured.go     a broker with login, TLS and ACLs
//	programs.go    figures that tests and scripts measure
//	comparison.go  running one comparison
//	lab.go         starting and stopping the servers
//	own_server.go  a side with a PostgreSQL server of its own
//	dedup.go       the loads of the table on deduplication
//	jetstream.go   deduplication in NATS JetStream
//	delay.go       a proxy that lengthens the database's round trip
//	cpu.go         the CPU time of brokers and PostgreSQL
//	memory.go      a process's peak memory
//	markdown.go    formatting the tables and updating the page
//	chart.go       the chart
package main
