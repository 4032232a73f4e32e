// Package store is the PostgreSQL layer of Queen's engine. New programs should use package
// [queenmq/queen] instead. They need only these names from this package:
//
//   - [Config] names the database and the schema.
//   - [Migrate] creates or upgrades the schema.
//   - [Open] returns the [DB] that queen.Config takes.
//   - [DB.Close] closes its connections, after the engine is closed.
//
// Package [queenmq/queen/broker] makes these calls itself; see docs/go.md.
//
// # Design
//
// The engine decides policy, such as window and lease lengths.
// SQL functions decide what is stored, under row locks.
//
// Every write is one function call in autocommit mode, so no lock is held while waiting
// for a broker. A function locks and reads in separate statements, because a statement
// keeps the snapshot it took before it waited for a lock. Every read is one statement and
// therefore sees one snapshot.
//
// After [ErrUnavailable] or [ErrStorageFull], nothing was written. After
// [ErrOutcomeUnknown], the write may have committed, and the caller must retry the same
// call.
//
// The methods named Fast serve the common cases of a general call for many requests at once. They
// check their assumptions under the same locks, leave the same rows, and wait for no lock. They
// skip any other request, and the caller then makes the general call.
//
// The database epoch (see [Incarnation]) changes when PostgreSQL may have lost committed
// data: after a restart, failover or restore. Caches from another epoch are invalid.
//
// Each directory of schema/functions has a page on its tables, entry functions and locks.
// docs/architecture.md has the lock order.
//
// Only the engine needs the other exported names, and they can change in any release.
//
// # Statements
//
// Only this package runs statements. Callers use the methods of [DB], which have typed arguments and rows. A method
// and its types are in the file of their subject.
//
// The text of a statement is in the directory query, with parameters of the form @name. statements.go declares it
// with its kind, its pool and the action that names it in errors. The kind decides whether a call waits for the
// synchronous standby, and what a lost response means. The function query in call.go runs it.
//
// # Files
//
// Running SQL:
//
//	query/              the text of the statements, in one file per subject
//	statements.go       the kind, pool and action of each
//	query.go            what those mean, and named parameters
//	call.go             running a statement, waiting for the standby, and purging call IDs
//
// Connections and errors:
//
//	db.go               configuration, Open, and the checks of a new connection
//	connect.go dial_*.go opening a connection: session settings and TCP options
//	host_order.go       which of the URL's hosts a new connection tries first
//	promotion.go        moving from a stalled primary to a promoted standby
//	pool.go             the connection limit and its division between kinds of work
//	incarnation.go      server checks and the database epoch of each connection
//	pooler.go           connection poolers: their mode and their errors
//	write_deadline.go   refusing the late writes of a dropped broker
//	vacuum.go           vacuuming the log during merging and compaction
//	errors.go           error classification
//	outage.go           rate-limited logging of failed calls
//	health.go           server health, and the use of the storage limit
//	freezing.go         the oldest unfrozen IDs, and what keeps vacuum from freezing them
//	denied.go           reads that a managed service may deny
//	diagnose.go         inspecting or resetting a database without opening it
//
// Schema:
//
//	migrate.go          applying migrations
//	functions.go        installing SQL functions, and dropping those of obsolete releases
//	internal/sqlfunc    the suffix of their installed names
//	migration_locks.go  the migration lock and retries after lock conflicts
//	older_releases.go   naming and excluding the brokers that are older than the previous release
//	versions.go         schema compatibility and feature levels
//	shared_schema.go    schema names, finding installations, and name conflicts with an application
//	schema_objects.go   finding tables and other objects that were dropped
//	empty_schema.go     making a new installation of tables without rows
//	publications.go     publications that cover Queen's tables
//	dump_readers.go     roles whose pg_dump fails on them
//	internal/eventtrigger  naming the application's event trigger that failed a migration
//	rights.go           privilege checks
//	sql_files.go        the embedded migrations and functions, and their checksums
//	schema/             migrations, and one file per SQL function in a directory per subject
//
// Catalog and cluster:
//
//	catalog.go          queues and partitions, and their deletion
//	queue_list.go       the list of all queues, and their current counts
//	options.go          queue options, and cluster-wide topic defaults
//	key_placement.go    the hash by which a topic's writers choose the partition of a key
//	brokers.go          broker registration, heartbeats and endpoints
//	slots.go            coordinator slots
//	group_records.go    the members, assignments and configs of Kafka groups
//	access.go           users, ACLs and client quotas
//
// The log:
//
//	append.go segment.go         the write path
//	append_fast*.go              its fast path
//	mirror*.go                   topics that are copied from Kafka
//	repeats.go                   detecting repeated IDs within a segment
//	internal/pgbinary            PostgreSQL's binary array and row formats
//	data_param.go row_buffer.go  sending and receiving segment data
//	window.go                    reading ID hashes for the dedup cache
//	dedup_index.go               looking up IDs, and expiring those that are unique in a whole queue
//	runs.go run_entries.go       building sorted runs of ID hashes
//	read.go                      segments, watermarks, the last stable offset, and offsets by epoch
//	feed.go                      the partitions that any broker has written
//	hints.go                     telling other brokers about a write
//	listen.go                    the connections that receive notifications
//	safe_time.go                 the time up to which all writes are visible
//	inspect.go                   log sizes, totals for metrics, and producer state
//	blocks.go                    the schedule of background work in large queues
//	retention.go                 deleting expired or purged data in bounded steps
//	partition_pages.go           calls that serve many partitions of a large queue at once
//	compaction.go                removing superseded records
//	merge.go                     merging small segments
//	objects.go                   the life cycle of objects
//	object_reference.go          references to objects, and resolving them
//	object_identity.go           the identity and owner of the object store
//	object_authority.go          which copy of the database may delete objects
//	object_audit.go              finding damaged and unknown objects
//
// Consumers and other state:
//
//	claim.go ack.go outcome.go leases.go  leases and acknowledgments, of ordered and unordered groups
//	deliver_fast.go            their fast path, shared by many consumers
//	unfinished.go              scanning for a group's unfinished partitions
//	checkpoints.go             the record that lets that scan skip finished ones
//	subscriptions.go           where a group starts in a queue
//	cursors*.go expiry.go      committed offsets, their fast path and their expiry
//	lag.go                     consumer lag and queue depth
//	block_counts.go            their stored totals in large queues
//	idle_groups.go             groups and workers that hold deletion back
//	share.go share_groups.go   record locks, and Kafka share groups
//	share_retries.go           records that wait for a retry, and replayed dead letters
//	unsent.go                  confirming and undoing deliveries
//	results.go                 the stored reason why a job has no result
//	jobs.go                    the state of single jobs, changing them, and pausing groups
//	deadletters.go             dead letters
//	kv.go                      the key-value store
//	timers.go                  scheduled messages
//	outbox_*.go                awaiting, reading and publishing messages pushed from SQL
//	transaction.go             several kinds of writes in one atomic call
//	kafka_txn*.go              Kafka transactions
//
// Package localpg runs embedded PostgreSQL, and package storetest gives each test a schema.
package store
