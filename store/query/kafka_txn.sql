-- Kafka transactions.

-- name: txn_create
-- Creates the transactional id @id for @producer unless it exists, and returns whether that
-- producer has it at epoch 0. Locks: the transactional id. Index: transactional_ids_pkey.
INSERT INTO transactional_ids AS t (id, producer_id, timeout_ms) VALUES (@id, @producer, @timeout_ms)
ON CONFLICT (id) DO UPDATE SET used_at = EXCLUDED.used_at
RETURNING t.producer_id = @producer AND t.epoch = 0

-- name: txn_add
-- The call of txn_add.
SELECT txn_add(@id, @producer, @epoch, @serial, @partitions, @group, @limit, @durable)

-- name: txn_offsets
-- The call of txn_offsets.
SELECT txn_offsets(
       p_id => @id, p_producer => @producer, p_epoch => @epoch, p_serial => @serial, p_limit => @limit,
       p_group => @group, p_slot => @slot, p_slot_epoch => @slot_epoch, p_slot_serial => @slot_serial,
       p_partition => @partition, p_offset => @offset, p_leader_epoch => @leader_epoch, p_metadata => @metadata)

-- name: txn_end
-- The call of txn_end.
SELECT txn_end(
       p_call => @call, p_id => @id, p_producer => @producer, p_epoch => @epoch, p_serial => @serial, p_state => @state,
       p_next_producer => @next_producer, p_next_epoch => @next_epoch, p_previous_id => @previous_id,
       p_previous_epoch => @previous_epoch, p_next_state => @next_state, p_timeout_ms => @timeout_ms, p_id_hi => @id_hi,
       p_id_lo => @id_lo, p_timestamp => @timestamp, p_header => @header, p_data => @data,
       p_leader_epoch => @leader_epoch)

-- name: txn_expire
-- Among the @limit transactional ids above @after, deletes those without an open transaction that
-- were unused for @idle_ms milliseconds. Returns the last id examined, or null if there is none.
-- Locks: the deleted ids, skipped if locked. Index: transactional_ids_pkey.
WITH page AS MATERIALIZED (
    SELECT t.id FROM transactional_ids t WHERE t.id > @after ORDER BY t.id LIMIT @limit
), deleted AS (
    DELETE FROM transactional_ids d WHERE d.id = ANY (ARRAY(
        SELECT t.id FROM transactional_ids t
         WHERE t.id = ANY (ARRAY(SELECT id FROM page)) AND t.state <> 'Ongoing'
           AND t.used_at <= statement_timestamp() - @idle_ms::bigint * interval '1 millisecond'
           FOR UPDATE SKIP LOCKED))
)
SELECT (SELECT id FROM page ORDER BY id DESC LIMIT 1)

-- name: txns_add
-- Runs txn_add without a WAL flush for several transactions, and skips those that are locked or
-- unknown. Transaction i adds the elements of @partitions after @partitions_at[i], up to @partitions_at[i + 1].
-- Index: transactional_ids_pkey.
SELECT u.i, txn_add(u.id, u.producer, u.epoch::smallint, NULL, (@partitions::bigint[])[(@partitions_at::integer[])[u.i] + 1 : @partitions_at[u.i + 1]], NULL, @limit, false)
  FROM unnest(@ids::bytea[], @producers::bigint[], @epochs::integer[]) WITH ORDINALITY u(id, producer, epoch, i)
 CROSS JOIN LATERAL (SELECT FROM transactional_ids x WHERE x.id = u.id FOR NO KEY UPDATE SKIP LOCKED) locked

-- name: txn_ends
-- The call of txn_ends.
SELECT txn_ends(
       p_call => @call, p_id => @id, p_producer => @producer, p_epoch => @epoch, p_serial => @serial, p_state => @state,
       p_next_producer => @next_producer, p_next_epoch => @next_epoch, p_previous_id => @previous_id,
       p_previous_epoch => @previous_epoch, p_next_state => @next_state, p_timeout_ms => @timeout_ms, p_id_hi => @id_hi,
       p_id_lo => @id_lo, p_timestamp => @timestamp, p_header => @header, p_data => @data,
       p_leader_epoch => @leader_epoch)

-- name: txn_find
-- The transactional id @id, with the live partitions of its open transaction.
-- Indexes: transactional_ids_pkey, transaction_partitions_pkey, log_partitions_pkey, queues_pkey.
SELECT t.id, t.producer_id, t.epoch, t.previous_id, t.previous_epoch, t.state, t.serial, t.v2, t.timeout_ms, t.started_at, clock_timestamp(),
       (SELECT json_agg(json_build_object('topic', q.topic_id, 'partition', a.partition_id, 'queue', q.name, 'number', p.number))
          FROM transaction_partitions a
         CROSS JOIN LATERAL (SELECT x.queue_id, x.number FROM log_partitions x WHERE x.id = a.partition_id LIMIT 1) p
         CROSS JOIN LATERAL (SELECT x.topic_id, x.name, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
         WHERE a.producer_id = t.producer_id AND a.serial = t.serial AND q.deleted_at IS NULL)
  FROM transactional_ids t WHERE t.id = @id

-- name: txn_serial
-- The serial of the open transaction of @id, or else of its next one. Index: transactional_ids_pkey.
SELECT COALESCE((SELECT t.serial + (t.state <> 'Ongoing')::integer FROM transactional_ids t WHERE t.id = @id), 1)

-- name: txn_list
-- Up to @limit transactional ids above @after, without partitions. Index: transactional_ids_pkey.
SELECT t.id, t.producer_id, t.epoch, t.previous_id, t.previous_epoch, t.state, t.serial, t.v2, t.timeout_ms, t.started_at, clock_timestamp(), NULL::json
  FROM transactional_ids t WHERE t.id > @after ORDER BY t.id LIMIT @limit

-- name: txn_of_producer
-- The transactional id whose open transaction belongs to @producer. Index: transactional_ids_open.
SELECT t.id FROM transactional_ids t WHERE t.state = 'Ongoing' AND t.producer_id = @producer

-- name: txn_open
-- The number of open transactions, the age of the oldest, and the ids of up to @overdue_max that
-- have timed out. Index: transactional_ids_open.
SELECT count(*), GREATEST(extract(epoch FROM statement_timestamp() - min(t.started_at)), 0)::float8,
       (array_agg(t.id) FILTER (WHERE t.started_at + t.timeout_ms * interval '1 millisecond' <= statement_timestamp()))[:@overdue_max::integer]
  FROM transactional_ids t WHERE t.state = 'Ongoing'

-- name: txn_pending
-- The live partitions in which @group has an offset pending in a transaction.
-- Indexes: transaction_offsets_group, log_partitions_pkey, queues_pkey.
SELECT q.topic_id, o.partition_id, q.name, p.number
  FROM (SELECT DISTINCT x.partition_id FROM transaction_offsets x WHERE x.group_name = @group) o
 CROSS JOIN LATERAL (SELECT x.queue_id, x.number FROM log_partitions x WHERE x.id = o.partition_id LIMIT 1) p
 CROSS JOIN LATERAL (SELECT x.topic_id, x.name, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q
 WHERE q.deleted_at IS NULL

-- name: txn_drop_held
-- Lets a producer's open transaction go on without the ids that it waits for in a partition, and so keeps it from committing.
-- That needs lost, or an earlier such call of the transaction. Otherwise there is no row.
-- Locks: one row of transaction_waits. Indexes: transaction_waits_producer, transaction_waits_pkey.
UPDATE transaction_waits w SET dropped = true, holders = '{}', holder_serials = '{}'
 WHERE w.queue_id = @queue AND w.partition_id = @partition AND w.producer_id = @producer
   AND (@lost::boolean OR (SELECT true FROM transaction_waits x WHERE x.producer_id = w.producer_id AND x.serial = w.serial AND x.dropped LIMIT 1))
RETURNING true

-- name: txn_lost_deadlock
-- Whether the open transaction of an id has lost a deadlock. With lost, it records that until the transaction ends.
-- Locks: with lost, one row of transaction_waits and nothing else, so it cannot be part of a cycle.
-- Indexes: transactional_ids_pkey, transaction_waits_producer, transaction_waits_pkey.
WITH waits AS MATERIALIZED (
    SELECT w.*
      FROM transactional_ids t
     CROSS JOIN LATERAL (SELECT x.queue_id, x.partition_id, x.producer_id, x.serial, x.lost FROM transaction_waits x
                          WHERE x.producer_id = t.producer_id AND x.serial = t.serial ORDER BY x.lost DESC LIMIT 1) w
     WHERE t.id = @id
), marked AS (
    UPDATE transaction_waits x SET lost = true
      FROM waits w
     WHERE @lost AND NOT w.lost AND (x.queue_id, x.partition_id, x.producer_id, x.serial) = (w.queue_id, w.partition_id, w.producer_id, w.serial)
)
SELECT @lost OR EXISTS (SELECT FROM waits w WHERE w.lost)
