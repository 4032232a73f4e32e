// Package store is the PostgreSQL layer. Call [Migrate] to create or upgrade the schema,
// then [Open] to get a [DB]. The engine decides policy, such as window and lease lengths.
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
// # Tables
//
//	cluster          one row: database epoch, catalog version, feature level
//	queues           name, topic ID and options; a tombstone after deletion
//	epoch_marker     one unlogged row, without which a new database epoch begins
//	topic_defaults   cluster-wide defaults of topic configs
//	log_partitions   number, name and start offsets; an append locks the row but never updates it
//	partition_floors   queue → the offset at which new partitions start, once idle ones were deleted
//	partition_numbers  (queue, number) → whether it is free, and the totals of its deleted partitions
//	log_segments     (partition, end offset) → the record batches of one flush
//	log_txns         (partition, end offset) → the ID hashes of that flush (the "sidecar");
//	                 the newest row determines the partition's next offset; indexed by queue, it is the feed
//	log_runs         sorted runs of those hashes: a derived index into log_txns
//	log_run_blocks   the contents of the runs
//	dedup_index      (queue, ID hash) → its place in log_txns, if IDs are unique in the whole queue
//	log_compactions  partition → compaction progress
//	log_merges       (partition, pass) → progress of merging and offloading
//	block_checkpoints  queue → how far its writes have made background tasks due
//	block_tasks      (queue, task, block of partitions) → when it is next due
//	block_counts     (queue, block, group) → the totals and the lag at the last count
//	object_store     one row: the identity, owner and lineage of the object store
//	object_store_copy  a materialized view: a random ID that a restored dump does not keep
//	objects          every object that may exist, and when to delete it
//	object_references  object → the segments and dead segments that it holds
//	producers        (partition, producer) → epoch and the last five batches
//	log_aborts       (partition, marker offset) → the offset range of an aborted Kafka transaction
//	aborted_ids      the same, for as long as log_txns has the transaction's IDs
//	transactional_ids       Kafka transactional ID → producer, epoch and state
//	transaction_partitions  the partitions of open Kafka transactions, with their first offsets
//	transaction_offsets     the pending offsets of open Kafka transactions
//	transaction_waits       the open Kafka transactions that wait for an ID of another
//	cursors          (partition, group) → committed offset, lease, out-of-order acknowledgments
//	retries          (partition, group, offset) → failure count and last error of an unfinished message
//	group_checkpoints  (queue, group) → how far its unfinished partitions have been recorded
//	unfinished_partitions  (queue, group) → those partitions, by due time
//	leases           lease ID → group and partitions; cursors determines whether it is live
//	lease_limits     (queue, group) → the lock of its lease limit, and the partitions that hold its leases
//	canceled_deliveries  (lease or member, partition, group, offset) → a job that was canceled while it ran
//	dead_letters     dead-lettered messages, by group
//	dead_segments    copies of the segments that contain dead letters
//	subscriptions    (queue, group) → the kind and start point of an HTTP group or share group, and its pause
//	pending_subscriptions  (group, queue name or labels) → the start point in queues that do not exist yet
//	deleted_subscriptions  (group, queue) → when the group was last deleted there; kept for a while
//	kafka_subscriptions  (queue, group) → the partitions with which a Kafka consumer group began, unless they are fixed
//	share_groups     the names of Kafka share groups
//	share_partitions (partition, group) → the lock of a share group or unordered group
//	share_progress   (partition, group) → the first offset never acquired, and a summary of the ranges
//	share_ranges     (partition, group, last offset) → unfinished records, their lock and delivery count
//	share_retries    (partition, group, offset) → a record that waits for a retry or a replay
//	calls            call ID → the result to return to a retry; kept for 900 seconds
//	kv               (namespace, key) → value, version and expiry
//	timers           (queue, key) → a scheduled message and its due time; SQL clients write it too
//	outbox_pending   messages pushed from SQL that are not in the log yet
//	outbox_rejected  such messages that their queue does not accept, with the reason
//	mirrors          queue → the Kafka topic that it copies or copied, and the last progress report
//	mirror_partitions  partition → the source's leader epoch, and the end offset at the promotion
//	mirror_groups    group → the result of the last copy of its offsets
//	mirror_offsets   (partition, group) → the position that the mirror wrote
//	mirror_transactions  (transactional ID, producer) of the source → whether it last committed
//	brokers          ID, process, address and last heartbeat
//	group_activity   group → when it last had members
//	group_configs    group → the configs set on it; guarded by the row of cluster
//	group_config_bounds  the cluster-wide bounds of those configs; guarded likewise
//	group_slots      coordinator slot → the owning process and its epoch
//	group_records    (slot, group, key) → the state of a Kafka group or of one of its members
//	group_record_writes  slot → the version and the latest writer of its records
//	access_state     one row: the version of the tables access_users, scram_credentials, acls and client_quotas
//	schema_version   the number of the last applied migration
//	schema_files     the SQL files that Migrate has applied
//
// # Lock order
//
// Advisory locks come first: on the call ID (call_begin_1), on the lease ID for a claim or
// release, or on the group for an offset commit or reset (group_lock_1). Then:
//
//  1. kv
//  2. timers or outbox_pending
//  3. queues (the whole table when topic defaults change), then transactional_ids by ID
//  4. log_partitions, by ascending ID
//  5. group_slots, ascending, then one row of group_record_writes
//  6. transaction_offsets by primary key; then pending_subscriptions and subscriptions;
//     then share_partitions by partition and group;
//     then one row of lease_limits;
//     then cursors by ascending partition, each before its rows in retries and canceled_deliveries;
//     then kafka_subscriptions;
//     then dead_letters, and dead_segments by ascending partition and offset;
//     then dedup_index by primary key
//  7. access_state, group_activity, cluster, then brokers, mirrors or mirror_groups
//
// Rows of objects and the retention lock (retention_lock_key) are share-locked at any point. A call
// that locks one exclusively waits for no lock afterwards.
//
// A call that holds a later lock never waits for an earlier one. FOR UPDATE SKIP LOCKED
// is exempt because it does not wait. The header of each file in schema/functions lists
// its locks; "place N" in a header refers to this list.
//
// # Files
//
// Connections and errors:
//
//	db.go               configuration, Open, and the checks of a new connection
//	connect.go dial*.go opening a connection: session settings and TCP options
//	host_order.go       which of the URL's hosts a new connection tries first
//	promotion.go        moving from a stalled primary to a promoted standby
//	pool.go             the connection limit and its division between kinds of work
//	incarnation.go      server checks and the database epoch of each connection
//	pooler.go           connection poolers: their mode and their errors
//	call.go long.go     running a statement with the normal or a longer timeout
//	calls.go            call IDs, which make retries idempotent
//	standby.go          waiting for the synchronous standby
//	vacuum.go           vacuuming the log during merging and compaction
//	disk_reserve.go     writes that embedded PostgreSQL refuses for lack of space
//	internal/wait       the cancellable sleep and the retry backoff
//	errors.go           error classification
//	outage.go           rate-limited logging of failed calls
//	health.go           server health
//	freezing.go         the oldest unfrozen IDs, and what keeps vacuum from freezing them
//	denied.go           reads that a managed service may deny
//	diagnose.go         inspecting or resetting a database without opening it
//
// Schema:
//
//	migrate.go          applying migrations and functions
//	migration_locks.go  the migration lock and retries after lock conflicts
//	release.go          the numbers of releases that report a commit as their version
//	versions.go         schema compatibility and feature levels
//	feature_use.go      raising the level in the commit of the write that needs it
//	shared_schema.go    finding installations, and name conflicts with an application
//	schema_objects.go   finding tables and other objects that were dropped
//	publications.go     publications that cover Queen's tables
//	schema_name.go      the schema names that a user may choose
//	rights.go           privilege checks
//	sql_files.go        the embedded migrations and functions, and their checksums
//	schema/             migrations, and one file per SQL function; superseded ones are in retired/
//	statements.go       the embedded statements, and their named parameters
//	query/              the statements, in one file per subject
//
// Catalog and cluster:
//
//	catalog.go          queues and partitions
//	queue_list.go       the list of all queues, and their current counts
//	first_partition.go  creating a queue's first partition
//	deletions.go        listing deleted queues
//	options.go          queue options
//	topic_defaults.go   cluster-wide topic defaults
//	brokers.go          broker registration and heartbeats
//	slots.go            coordinator slots
//	group_records.go    the members and assignments of Kafka groups
//	broker_endpoints.go the listeners and peer key of a broker
//	access.go           users, ACLs and client quotas
//
// The log:
//
//	append.go segment.go append_columns.go  the write path
//	append_fast*.go              its fast path
//	mirror*.go                   topics that are copied from Kafka
//	repeats.go                   detecting repeated IDs within a segment
//	internal/pgbinary            PostgreSQL's binary array and row formats
//	data_param.go row_buffer.go  sending and receiving segment data
//	window.go                    reading ID hashes for the dedup cache
//	dedup_index.go               looking up and expiring IDs that are unique in a whole queue
//	runs.go run_entries.go       building sorted runs of ID hashes
//	read.go                      segments, watermarks, and offsets by time or epoch
//	stable.go                    the last stable offset and aborted transactions
//	feed.go                      the partitions that any broker has written
//	hints.go                     telling other brokers about a write
//	changes.go                   recently written partitions
//	safe_time.go                 the time up to which all writes are visible
//	inspect.go                   log sizes and producer state
//	find_id.go                   lookup of one transaction id
//	blocks.go                    the schedule of background work in large queues
//	retention.go                 deleting expired data in bounded steps
//	partition_pages.go           calls that serve many partitions of a large queue at once
//	log_purge.go                 a user's purge, which also cancels replays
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
//	claim.go ack.go leases.go  leases and acknowledgments
//	deliver_fast.go            their fast path, shared by many consumers
//	unfinished.go              scanning for a group's unfinished partitions
//	checkpoints.go             the record that lets that scan skip finished ones
//	subscriptions.go           where a group starts in a queue
//	cursors*.go expiry.go      committed offsets, their fast path and their expiry
//	group_configs.go           group configs and their bounds
//	gapless.go                 the offsets that hold one message each, for paging
//	lag.go                     consumer lag and queue depth
//	block_counts.go            their stored totals in large queues
//	idle_groups.go             groups that have stopped reading and hold deletion back
//	usage.go                   queue sizes and totals for metrics
//	share.go share_groups.go   record locks, and Kafka share groups
//	share_retries.go           records that wait for a retry, and replays to one group
//	unordered.go               leases of unordered groups
//	unordered_many.go          their fast path for many small partitions
//	stored_ids.go              looking up ids without a lock
//	unsent.go                  confirming and undoing deliveries
//	jobs.go                    the state of single jobs, changing them, and pausing groups
//	deadletters.go             dead letters
//	kv.go                      the key-value store
//	timer*.go                  scheduled messages
//	outbox_*.go                reading and publishing messages pushed from SQL
//	transaction.go             several kinds of writes in one atomic call
//	kafka_txn*.go              Kafka transactions
//
// Package localpg runs embedded PostgreSQL, and package storetest gives each test a schema.
package store
