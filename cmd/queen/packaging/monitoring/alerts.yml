# Prometheus alert rules for Queen. They expect one scrape job per cluster.
# QueenBrokerDown assumes that the job is named "queen".
groups:
  - name: queen
    rules:
      - alert: QueenBrokerDown
        expr: up{job="queen"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Broker {{ $labels.instance }} cannot be scraped"
          description: "Check the process and its log."

      - alert: QueenBrokerUnhealthy
        expr: queen_broker_state{state=~"degraded|cut_off"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Broker {{ $labels.instance }} is {{ $labels.state }}: {{ $labels.cause }}"
          description: "The other brokers do its work. Check its network, and run queen doctor on its host."

      - alert: QueenDatabaseDown
        expr: queen_database_up == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Broker {{ $labels.instance }} cannot query PostgreSQL"
          description: "Run queen doctor on its host."

      - alert: QueenStandbyMissing
        expr: max by (job) (queen_database_missing_standbys) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Writes are waiting for a synchronous standby"
          description: "Start the standby, or change synchronous_standby_names."

      - alert: QueenDiskLow
        expr: queen_disk_free_bytes / queen_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Under 10% of the disk of {{ $labels.instance }} is free"
          description: "Enlarge the disk, or shorten retention."

      - alert: QueenStorageLimitNear
        expr: min by (job) (queen_storage_free_bytes / queen_storage_limit_bytes) < 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Under a quarter of --max-storage is free"
          description: "queen status lists the largest queues. Shorten their retention, or raise the limit."

      - alert: QueenStorageLimitReached
        expr: max by (job) (queen_storage_refusing) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "New data is refused because of --max-storage"
          description: "queen status lists the queues that are refused. Delete messages, or raise the limit."

      - alert: QueenWritesFailing
        expr: rate(queen_flush_failures_total[2m]) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Writes keep failing at {{ $labels.instance }}"
          description: "Check the broker's log, and run queen doctor."

      - alert: QueenProduceErrors
        expr: sum by (job, instance) (rate(queen_kafka_errors_total{api="Produce"}[5m]))
          / sum by (job, instance) (rate(queen_kafka_requests_total{api="Produce"}[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Over 5% of Produce requests fail at {{ $labels.instance }}"
          description: "The error label of queen_kafka_errors_total names the cause."

      - alert: QueenHTTPErrors
        expr: sum by (job, instance) (rate(queen_http_requests_total{code=~"5.."}[5m]))
          / sum by (job, instance) (rate(queen_http_requests_total[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Over 5% of HTTP requests fail at {{ $labels.instance }}"
          description: "Check the broker's log."

      - alert: QueenWritesSlow
        expr: histogram_quantile(0.99, rate(queen_flush_seconds_bucket[5m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The p99 commit time at {{ $labels.instance }} is over a second"
          description: "Check PostgreSQL's disk, CPU and standby."

      - alert: QueenConsumerBehind
        expr: max by (job, consumergroup, topic) (queen_consumergroup_oldest_unconsumed_seconds) > 900
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.consumergroup }} is over 15 minutes behind in {{ $labels.topic }}"
          description: "Inspect it with queen group get, which also shows if it is paused. If the group no longer reads this topic, delete it there with queen group delete GROUP --queue TOPIC."

      - alert: QueenLongKafkaTransaction
        expr: max by (job) (queen_kafka_transaction_oldest_seconds) > 600
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "A Kafka transaction has been open for over 10 minutes"
          description: "It blocks consumers that read committed messages. Check its producer."

      - alert: QueenJobKeepsFailing
        expr: max by (job, consumergroup, topic) (queen_consumergroup_job_failures_max) >= 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A job in {{ $labels.topic }} has failed {{ $value }} times in group {{ $labels.consumergroup }}"
          description: "See its error with queen job list TOPIC --group GROUP. Then fix the cause and run queen job retry, or queen job cancel."

      - alert: QueenJobsHeld
        expr: max by (job, consumergroup, topic) (queen_consumergroup_held_jobs) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.consumergroup }} holds {{ $value }} jobs in {{ $labels.topic }} after their last failure"
          description: "Their keys or partitions wait, and the waiting jobs take space. Retention by age or size makes a held job a dead letter, and deletes the jobs behind it. See the errors with queen job list TOPIC --group GROUP --state held. Then run queen job retry or queen job cancel, with an id or with --all --state held."

      - alert: QueenGroupIdle
        expr: max by (job, consumergroup, topic) (queen_consumergroup_idle_kept_messages) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.consumergroup }} does not read {{ $labels.topic }}, which keeps {{ $value }} completed messages for it"
          description: "The queue grows until that group reads again. Start its consumers. If the group is not needed, queen status shows the command that removes it: queen group delete GROUP --queue TOPIC --yes, after a change of workerGroups or retentionGroups if the queue waits for it by name or as its default group."

      - alert: QueenJobsExpired
        expr: max by (job, consumergroup, topic) (queen_consumergroup_expired_jobs) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "In the last hour, retention has deleted {{ $value }} jobs in {{ $labels.topic }} that group {{ $labels.consumergroup }} had not finished"
          description: "They will not run. Raise retentionSeconds or retentionBytes with queen queue set, and see why the group is behind with queen group get. If it no longer reads this topic, delete it there with queen group delete GROUP --queue TOPIC."

      - alert: QueenDeadLetters
        expr: max by (job, topic) (queen_topic_dead_letters) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.topic }} has dead letters"
          description: "Inspect them with queen dlq list, then replay or purge them."

      - alert: QueenConnectionsLow
        expr: max by (job) (queen_database_connections / queen_database_connections_max) > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Over 90% of PostgreSQL's connections are in use"
          description: "Raise max_connections, lower --database-max-connections, or close other clients."

      - alert: QueenPoolSaturated
        expr: rate(queen_pool_wait_seconds_total[5m]) > queen_pool_connections_max
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "More queries wait than run in the {{ $labels.pool }} pool of {{ $labels.instance }}"
          description: "Check PostgreSQL's load. If it has spare capacity, raise --database-max-connections or add a broker."

      - alert: QueenLongDatabaseTransaction
        expr: max by (job) (queen_database_oldest_transaction_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A long PostgreSQL transaction delays vacuum"
          description: "queen doctor names the session."

      - alert: QueenDatabaseWraparound
        expr: max by (job) (queen_database_transaction_id_age) > 500000000 or max by (job) (queen_database_multixact_age) > 500000000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Vacuum is not freezing PostgreSQL's old transaction or multixact IDs"
          description: "Writes stop at an age of about 2.1 billion. queen doctor names the cause."

      - alert: QueenReplicationSlotBehind
        expr: max by (job) (queen_database_slot_retained_bytes) > 5 * 2^30
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A replication slot keeps over 5 GiB of WAL"
          description: "queen doctor names the slot."

      - alert: QueenOutboxDelayed
        expr: max by (job) (queen_outbox_oldest_pending_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Messages pushed from SQL wait for over a minute"
          description: "The SQL view outbox_backlog names the queues."

      - alert: QueenOutboxFailed
        expr: max by (job) (queen_outbox_failed_messages) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A queue rejected messages pushed from SQL"
          description: "The SQL view outbox_failed gives the reasons."

      - alert: QueenTimersDelayed
        expr: max by (job) (queen_timers_overdue_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A timer has been due for over a minute"
          description: "Look for a backlog of timers, or an open transaction that holds one."

      - alert: QueenTimersFailing
        expr: max by (job) (queen_timers_failing) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Timers cannot store their messages"
          description: "queen timer list names the queues, and queen timer list QUEUE --failing gives the reasons."

      - alert: QueenSinkWaiting
        expr: max by (job, consumergroup, topic) (queen_sink_waiting_seconds) > 120
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "A sink of topic {{ $labels.topic }} has waited for five minutes"
          description: "queen status gives the reason. The sink continues by itself once the cause is removed, but the topic's retention applies meanwhile."

      - alert: QueenMirrorStopped
        expr: max by (job) (queen_mirror_stopped_topics) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The copy of a topic from Kafka has stopped"
          description: "queen mirror status gives the reason."

      - alert: QueenMirrorSilent
        expr: max by (job) (queen_mirror_oldest_report_seconds) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "No mirror has reported on a mirrored topic for five minutes"
          description: "Start queen mirror run again before the source's retention deletes records, or promote the topic."

      - alert: QueenObjectStoreNotWritable
        expr: queen_object_store_writable == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot write to the object store"
          description: "New records stay in PostgreSQL, and can fill its disk. The broker's log and queen doctor name the cause."

      - alert: QueenObjectRequestsFailing
        expr: increase(queen_object_failures_total[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The object store keeps failing {{ $labels.operation }} requests of {{ $labels.instance }}"
          description: "Check the broker's log, and run queen doctor with the broker's credentials."

      - alert: QueenObjectsHeld
        expr: max by (job) (queen_objects_held) > 0
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "Unused objects are kept for a standby or another copy of the database"
          description: "The object store grows meanwhile. queen doctor names the cause."

      - alert: QueenTaskFailing
        expr: increase(queen_task_failures_total[5m]) > 0 unless on (job, instance) queen_database_up == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The task {{ $labels.task }} of {{ $labels.instance }} keeps failing"
          description: "queen doctor and the broker's log show the error."

      - alert: QueenTaskStalled
        expr: time() - queen_task_last_success_timestamp_seconds > 3600 unless on (job, instance) queen_database_up == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The task {{ $labels.task }} of {{ $labels.instance }} has not succeeded for an hour"
          description: "It fails, hangs, waits for a lock or the object store, or has a large backlog. Run queen doctor."

      - alert: QueenMetricsStale
        expr: time() - queen_metrics_refresh_timestamp_seconds > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Topic and group metrics of {{ $labels.instance }} are out of date"
          description: "Lag alerts are unreliable meanwhile. Check the broker's log."

      - alert: QueenMetricsOmitted
        expr: max by (job) (queen_metrics_omitted_series{level!="partition"}) > 0
        for: 30m
        labels:
          severity: info
        annotations:
          summary: "Some topics or groups have no metrics"
          description: "Raise --metrics-series-max."
