package monitor

import "github.com/prometheus/client_golang/prometheus"

// Metrics with the names and labels of kafka_exporter.
var (
	brokerCount     = gauge("kafka_brokers", "Live brokers.")
	brokerInfo      = gauge("kafka_broker_info", "Always 1, for each live broker.", "id", "address")
	topicPartitions = gauge("kafka_topic_partitions", "Partitions of a topic.", "topic")
	partitionEnd    = gauge("kafka_topic_partition_current_offset", "Log end offset of a partition.", "topic", "partition")
	partitionStart  = gauge("kafka_topic_partition_oldest_offset", "Log start offset of a partition.", "topic", "partition")
	groupOffset     = gauge("kafka_consumergroup_current_offset", "Committed offset of a group in a partition, or -1 if it has none.", "consumergroup", "topic", "partition")
	groupOffsetSum  = gauge("kafka_consumergroup_current_offset_sum", "Sum of a group's committed offsets in a topic.", "consumergroup", "topic")
	groupLag        = gauge("kafka_consumergroup_lag", "Lag of a group in a partition, in offsets.", "consumergroup", "topic", "partition")
	groupLagSum     = gauge("kafka_consumergroup_lag_sum", "Lag of a group in a topic, in offsets.", "consumergroup", "topic")
)

// Topics and groups.
var (
	topicMessages    = counter("queen_topic_messages_in_total", "Offsets written to a topic by all brokers.", "topic")
	topicBytes       = counter("queen_topic_bytes_in_total", "Bytes written to a topic by all brokers, as served to clients.", "topic")
	topicSize        = gauge("queen_topic_size_bytes", "Bytes that a topic retains, as served to clients.", "topic")
	topicAge         = gauge("queen_topic_oldest_unconsumed_seconds", "Age of the oldest message that one of a topic's groups has not consumed, not counting delivery and retry delays; 0 without lag or groups.", "topic")
	topicDeadLetters = gauge("queen_topic_dead_letters", "Dead letters of a topic.", "topic")
	groupAge         = gauge("queen_consumergroup_oldest_unconsumed_seconds", "Age of the oldest message in a topic that a group has not consumed, not counting delivery and retry delays; 0 without lag.", "consumergroup", "topic")
	groupPaused      = gauge("queen_consumergroup_paused", "1 while a group is paused in a topic; absent otherwise.", "consumergroup", "topic")
	groupFailingJobs = gauge("queen_consumergroup_failing_jobs", "Unfinished messages of a topic that have failed in an HTTP or share group; absent without any.", "consumergroup", "topic")
	groupExpiredJobs = gauge("queen_consumergroup_expired_jobs", "A group's unfinished jobs that retention has deleted in the last hour; absent without any.", "consumergroup", "topic")
	groupHeldJobs    = gauge("queen_consumergroup_held_jobs", "A group's jobs that are held after their last failure; absent without any.", "consumergroup", "topic")
	groupIdleKept    = gauge("queen_consumergroup_idle_kept_messages", "Completed messages that are kept for a group that has not read them for 15 minutes; absent without any.", "consumergroup", "topic")
	sinkWaiting      = gauge("queen_sink_waiting_seconds", "The longest wait that `queen sink` reports for a group in a topic; absent without any. The group is empty until the sink has found its table.", "consumergroup", "topic")
	groupFailuresMax = gauge("queen_consumergroup_job_failures_max", "The most failures of one of a group's unfinished messages; absent without any.", "consumergroup", "topic")
)

// Totals that the series limit does not affect.
var (
	allTopics      = gauge("queen_topics", "Topics in the cluster, without Kafka's internal ones.")
	allPartitions  = gauge("queen_partitions", "Partitions in the cluster, without those of Kafka's internal topics.")
	allDeadLetters = gauge("queen_dead_letters", "Dead letters in the cluster.")
	omittedSeries  = gauge("queen_metrics_omitted_series", "Series omitted because of --metrics-series-max, by level: group, topic or partition.", "level")
	refreshedAt    = gauge("queen_metrics_refresh_timestamp_seconds", "Unix time at which topic and group metrics were last read; 0 if never.")
)

// The outbox.
var (
	outboxPending = gauge("queen_outbox_pending_messages", "Messages pushed from SQL that no broker has appended yet.")
	outboxAge     = gauge("queen_outbox_oldest_pending_seconds", "Time since the oldest pending message was pushed from SQL; 0 if there is none.")
	outboxFailed  = gauge("queen_outbox_failed_messages", "Messages pushed from SQL that their queue rejected, until they are retried or discarded.")
)

// Timers.
var (
	timersPending = gauge("queen_timers_pending", "Timers that have not fired, or that repeat. Above 100,000, this is PostgreSQL's estimate.")
	timersFailing = gauge("queen_timers_failing", "Pending timers with a failed attempt to fire, counted up to 100,000.")
	timersOverdue = gauge("queen_timers_overdue_seconds", "Time since the oldest due timer should have been fired or retried; 0 if none is due.")
)

// Topics that are copied from Kafka.
var (
	mirroredTopics  = gauge("queen_mirror_topics", "Topics that are copied from Kafka and not yet promoted.")
	stoppedMirrors  = gauge("queen_mirror_stopped_topics", "Mirrored topics whose copy has stopped with an error.")
	oldestReport    = gauge("queen_mirror_oldest_report_seconds", "The highest report age of all mirrored topics; 0 if there is none.")
	mirrorLag       = gauge("queen_mirror_lag", "Offsets of a mirrored topic that have yet to be copied, as last reported.", "topic")
	mirrorReportAge = gauge("queen_mirror_report_age_seconds", "Time since `queen mirror` last reported on a mirrored topic.", "topic")
	mirrorStopped   = gauge("queen_mirror_stopped", "1 if the copy of a mirrored topic has stopped with an error, otherwise 0.", "topic")
)

// PostgreSQL and the connection pools.
var (
	databaseUp        = gauge("queen_database_up", "1 if this broker's last health query succeeded, otherwise 0.")
	databaseSize      = gauge("queen_database_size_bytes", "Size of the database on disk, without WAL.")
	connections       = gauge("queen_database_connections", "Connections to the PostgreSQL server from all clients.")
	connectionsMax    = gauge("queen_database_connections_max", "Connection limit of the PostgreSQL server, without reserved connections.")
	oldestTransaction = gauge("queen_database_oldest_transaction_seconds", "Age of the oldest PostgreSQL transaction that delays vacuum.")
	transactionIDAge  = gauge("queen_database_transaction_id_age", "Age of the server's oldest unfrozen transaction ID. Writes stop at about 2.1 billion.")
	multiXactAge      = gauge("queen_database_multixact_age", "Age of the server's oldest unfrozen multixact ID. Writes stop at about 2.1 billion.")
	standbys          = gauge("queen_database_standbys", "Connected standbys.")
	missingStandbys   = gauge("queen_database_missing_standbys", "Synchronous standbys that must connect before writes can be acknowledged.")
	standbyLag        = gauge("queen_database_standby_lag_bytes", "WAL that the slowest connected standby has not flushed.")
	slotRetained      = gauge("queen_database_slot_retained_bytes", "WAL kept for the slowest replication slot.")
	poolConnections   = gauge("queen_pool_connections", "This broker's PostgreSQL connections, by pool and state: in_use or idle.", "pool", "state")
	poolMax           = gauge("queen_pool_connections_max", "Most connections that one kind of work may use now: write, read, admin or heartbeat.", "pool")
	poolSizeMax       = gauge("queen_pool_size_max", "Limit on all of this broker's PostgreSQL connections: --database-max-connections.")
	poolSizeAllowed   = gauge("queen_pool_size_allowed", "Connections that this broker can have now; below the limit while PostgreSQL or a pooler is short of them.")
	poolRefusals      = counter("queen_pool_refusals_total", "Connection attempts that found PostgreSQL or a pooler full.")
	poolWaits         = counter("queen_pool_waits_total", "Queries that waited for a connection.", "pool")
	poolWaitTime      = counter("queen_pool_wait_seconds_total", "Time that queries waited for a connection.", "pool")
)

// The storage limit. These are absent without one.
var (
	storageLimit   = gauge("queen_storage_limit_bytes", "The cluster's --max-storage.")
	storageUsed    = gauge("queen_storage_used_bytes", "Space of Queen's tables and indexes, without what PostgreSQL can reuse.")
	storageFiles   = gauge("queen_storage_files_bytes", "Size of the files of Queen's tables and indexes.")
	storageFree    = gauge("queen_storage_free_bytes", "Space that is left for new data below --max-storage.")
	storageRefused = gauge("queen_storage_refusing", "0 if all new data is accepted, 1 if the largest queues are refused, and 2 if all are.")
	storageOfTopic = gauge("queen_storage_topic_bytes", "Estimated space in PostgreSQL of each of the ten largest topics. The key-value store has an empty label.", "topic")
)

// families lists every metric of this package.
var families = []family{
	brokerCount, brokerInfo, topicPartitions, partitionEnd, partitionStart, groupOffset, groupOffsetSum,
	groupLag, groupLagSum,
	topicMessages, topicBytes, topicSize, topicAge, topicDeadLetters, groupAge, groupPaused, groupFailingJobs, groupHeldJobs, groupExpiredJobs, groupIdleKept, groupFailuresMax, sinkWaiting,
	allTopics, allPartitions, allDeadLetters, omittedSeries, refreshedAt,
	outboxPending, outboxAge, outboxFailed, timersPending, timersFailing, timersOverdue,
	mirroredTopics, stoppedMirrors, oldestReport, mirrorLag, mirrorReportAge, mirrorStopped,
	storageLimit, storageUsed, storageFiles, storageFree, storageRefused, storageOfTopic,
	databaseUp, databaseSize, connections, connectionsMax, oldestTransaction, transactionIDAge, multiXactAge, standbys, missingStandbys,
	standbyLag, slotRetained, poolConnections, poolMax, poolSizeMax, poolSizeAllowed, poolRefusals, poolWaits, poolWaitTime,
}

// family is a metric name with its type and label names.
type family struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

func gauge(name, help string, labels ...string) family {
	return family{prometheus.NewDesc(name, help, labels, nil), prometheus.GaugeValue}
}

func counter(name, help string, labels ...string) family {
	return family{prometheus.NewDesc(name, help, labels, nil), prometheus.CounterValue}
}

// with returns one series. Labels must be UTF-8, as all text in PostgreSQL is.
func (f family) with(value float64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(f.desc, f.kind, value, labels...)
}
