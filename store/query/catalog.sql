-- Queues, partitions and topic defaults.

-- name: queue_find
-- The queues with @names or the topic ids @ids. Indexes: queues_name, queues_topic_id_key.
SELECT q.json FROM (SELECT DISTINCT unnest(@names::text[])) n(name)
 CROSS JOIN LATERAL (SELECT queue_json(to_jsonb(x)) AS json FROM queues x WHERE x.name >= n.name AND x.name <= n.name AND x.deleted_at IS NULL ORDER BY x.name LIMIT 1) q
UNION ALL
SELECT queue_json(to_jsonb(q)) FROM queues q WHERE q.topic_id = ANY (@ids) AND (q.deleted_at IS NULL) IS TRUE

-- name: queue_list
-- Every queue, by name, with the counts that queue_json would add. The last column is the JSON of all
-- other columns, so it is the same text for queues with the same settings.
-- Indexes: queues_name, partition_floors_pkey and those of partition_count.
SELECT q.id, q.name, q.topic_id, to_json(q.created_at), q.version,
       CASE WHEN q.partitions < 1000 THEN q.partitions ELSE GREATEST(q.partitions, (SELECT c.partitions FROM partition_count(q.id) c)) END,
       COALESCE((SELECT f.freed - f.reused FROM partition_floors f WHERE NOT q.fixed AND f.queue_id = q.id
                  ORDER BY f.freed DESC, f.reused DESC LIMIT 1), 0),
       row_to_json(jsonb_populate_record(q,
           '{"id":null, "name":null, "topic_id":null, "created_at":null, "version":null, "partitions":null, "grown_at":null}'))
  FROM queues q WHERE q.deleted_at IS NULL ORDER BY q.name

-- name: queue_counts
-- The counts of the partition numbers and the free numbers of the queues with the ids @topic_ids, and their versions.
-- Indexes: queues_topic_id_key and those of queue_json.
SELECT j.topic_id, (j.counts -> 'partitions')::integer, COALESCE((j.counts -> 'free_numbers')::integer, 0), j.version
  FROM (SELECT q.topic_id, q.version, queue_json(jsonb_build_object('id', q.id, 'fixed', q.fixed, 'partitions', q.partitions)) AS counts
          FROM queues q WHERE q.topic_id = ANY (@topic_ids) AND (q.deleted_at IS NULL) IS TRUE OFFSET 0) j

-- name: queue_changed
-- The queues that were changed or deleted after catalog version @version. Each row also has the current version, and the highest
-- version of a swept queue. If nothing has changed, there is one row without a queue. Index: queues_version.
-- A deleted queue is listed until it is swept, and its name may be in use again.
SELECT c.catalog_version, c.swept_version, queue_json(to_jsonb(q))
  FROM cluster c
  LEFT JOIN LATERAL (SELECT x.* FROM queues x WHERE x.version > @version) q ON true
 ORDER BY q.version, q.id

-- name: queue_create
-- The call of queue_create.
SELECT queue_create(@call, @name, @fixed, @partitions, @options, @auto)

-- name: queue_first_id
-- The call of queue_first_id.
SELECT queue_first_id(@queue, @window)

-- name: topic_to_queue
-- The call of topic_to_queue. It is idempotent.
SELECT topic_to_queue(p_queue => @queue, p_name => @name, p_topic => @topic, p_options => @options)

-- name: queue_delete
-- The call of queue_delete: the queue, or else why its timers or outbox rows remain.
SELECT CASE WHEN jsonb_typeof(r) = 'object' THEN queue_json(r) END, CASE WHEN jsonb_typeof(r) = 'string' THEN r #>> '{}' ELSE '' END
  FROM queue_delete(@call, @id) r

-- name: queue_inbound
-- The timers and the outbox rows under the name @queue, each counted up to @limit.
-- Locks: none. Index: timers_pkey. It reads the whole outbox.
SELECT (SELECT count(*) FROM (SELECT FROM timers t WHERE t.queue = @queue LIMIT @limit) t) AS timers,
       (SELECT count(*) FROM (SELECT FROM outbox_pending o WHERE o.queue = @queue
                              UNION ALL SELECT FROM outbox_rejected o WHERE o.queue = @queue LIMIT @limit) o) AS outbox

-- name: partition_ensure
-- The call of partition_ensure: the queue, the partition (with id 0 if there is none) and its watermarks.
SELECT queue_json(to_jsonb(e.q)), COALESCE((e.p).id, 0), COALESCE((e.p).number, 0), COALESCE((e.p).name, ''), COALESCE((e.p).start_offset, 0),
       COALESCE((SELECT t.end_offset + 1 FROM log_txns t WHERE t.partition_id = (e.p).id
                  ORDER BY t.end_offset DESC LIMIT 1), 0)
  FROM partition_ensure(@queue, @partition) e

-- name: partitions_ensure
-- The call of partitions_ensure.
SELECT queue_json(to_jsonb(q)) FROM partitions_ensure(@queue, @names) q

-- name: partitions_add
-- The call of partitions_add: the queue after, and whether any were added.
SELECT partitions_add(@call, @queue, @count)

-- name: partition_list
-- The partitions of @queue from number @from on, below @below, with their watermarks, by number.
-- Indexes: log_partitions_queue_id_number_key, log_txns_pkey (one lookup per partition).
SELECT p.id, p.queue_id, p.number, p.name, p.start_offset, COALESCE(t.next_offset, 0)
  FROM log_partitions p
  LEFT JOIN LATERAL (SELECT x.end_offset + 1 AS next_offset FROM log_txns x WHERE x.partition_id = p.id
                      ORDER BY x.end_offset DESC LIMIT 1) t ON true
 WHERE p.queue_id = @queue AND p.number >= @from AND p.number < @below
 ORDER BY p.number

-- name: partitions_find
-- The call of partitions_find.
SELECT id, queue_id, number, name, log_start, log_end, first_offset FROM partitions_find(@queue, @names)

-- name: partitions_create
-- The call of partitions_create.
SELECT id, queue_id, number, name, log_start, log_end, first_offset FROM partitions_create(@queue, @names)

-- name: catalog_version
-- The number raised by every change of queues, and by partitions_announce.
SELECT catalog_version FROM cluster

-- name: deleted_sweep
-- The call of deleted_sweep.
SELECT at_queue, at_number, done FROM deleted_sweep(@rows, @bytes, @queue, @number)

-- name: partition_first
-- Creates the first partition of a queue that has none.
SELECT partition_first(@queue, @name)

-- name: queue_deleted
-- The catalog version, whether a queue deleted after @version has already been
-- swept, and the topic ids of the others deleted after it. Index: queues_version.
SELECT c.catalog_version, c.swept_version > @version,
       ARRAY(SELECT q.topic_id FROM (SELECT x.topic_id, x.deleted_at FROM queues x WHERE x.version > @version OFFSET 0) q
              WHERE q.deleted_at IS NOT NULL)
  FROM cluster c

-- name: queue_configure
-- The call of queue_configure: the queue after, before, and whether it is new.
SELECT CASE WHEN r ? 'after' THEN r || jsonb_build_object('after', queue_json(r -> 'after')) ELSE r END FROM queue_configure(@call, @name, @mode, @options, @configs, @seen, @check_order) r

-- name: queue_to_configure
-- A queue, whether it is an unused topic with the options in topic, and whether a Kafka group reads its named partitions.
-- Locks: none. Indexes: queues_name, kafka_subscriptions_pkey and those of topic_unused.
SELECT queue_json(to_jsonb(q)) AS queue, topic_unused(p_queue => q.id, p_topic => @topic) AS unused,
       EXISTS (SELECT FROM kafka_groups(p_queue => q.id)) AS read_by_kafka
  FROM queues q WHERE q.name = @name AND q.deleted_at IS NULL

-- name: queue_has_kafka_readers
-- Whether a share group or a Kafka consumer group has read a queue. Locks: none. Indexes: the primary keys.
SELECT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = @queue AND (b.kind = 'share' OR b.protocol = 'kafka'))
    OR EXISTS (SELECT FROM kafka_subscriptions k WHERE k.queue_id = @queue)

-- name: retention_preview
-- The call of retention_preview.
SELECT messages, unfinished, bytes, more FROM retention_preview(p_queue => @queue, p_options => @options, p_from => @from, p_below => @below)

-- name: topic_defaults
-- The cluster-wide topic defaults, as one object of values by topic config name.
SELECT COALESCE(jsonb_object_agg(name, value), '{}') FROM topic_defaults

-- name: topic_defaults_set
-- Changes the cluster-wide topic defaults.
SELECT topic_defaults_set(@call, @changes)

-- name: partition_scope_topics
-- The topics that deduplicate within each of several partitions, although nobody has chosen that scope.
SELECT q.name FROM queues q
 WHERE q.deleted_at IS NULL AND q.fixed AND q.partitions > 1 AND q.dedup_window_seconds > 0 AND NOT q.dedup_queue_wide AND NOT q.configs ? 'queen.dedup.scope'
 ORDER BY q.name

-- name: key_dependents
-- The call of key_dependents.
SELECT COALESCE(key_dependents(p_queue => @queue), '{}')

-- name: key_placement_set
-- Stores how a topic's writers place keys, if the topic still has the catalog version @version.
SELECT key_placement_set(p_queue => @queue, p_version => @version, p_placement => @placement)

-- name: queue_backlog
-- Whether a group has yet to finish a message that was stored before @before. For a queue without groups, whether it has any message.
-- Locks: none. Indexes: those of group_lag.
SELECT COALESCE(bool_or(l.pending > 0 AND (l.oldest_at >= @before::timestamptz) IS NOT TRUE) FILTER (WHERE l.group_name IS NOT NULL),
                bool_or(l.log_end > l.log_start), false)
  FROM group_lag(p_queues => ARRAY[@queue::bigint], p_from => ARRAY[0], p_to => ARRAY[2147483647], p_every => true, p_span => '{}', p_groups => '{}') l

-- name: key_disagreements
-- The topic @queue, or for 0 the first topics, if their writers disagree on the partition of a key.
SELECT queue, placement FROM key_disagreements(p_queue => @queue)

-- name: key_disagreements_all
-- The same for all topics, for a diagnosis.
SELECT queue, placement FROM key_disagreements(p_queue => 0)
