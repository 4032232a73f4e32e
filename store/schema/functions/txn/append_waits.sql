-- append_waits is a step of append. It returns in held the positions of a segment's ids that must
-- wait for a Kafka transaction, in ascending order, or null. An id waits if:
--   - its original is in an open transaction of another producer; or
--   - it is new and transactional, and an older transaction has waited for it. Otherwise the loser
--     of a deadlock would take its ids again before the winner's next attempt.
-- It records each transaction's waits. If they form a cycle in which that transaction is the youngest,
-- its part gets verdict 9. The waiting producers retry, so every cycle is found.
--
-- Locks: the partition's rows of transaction_waits. The caller holds the partition.
-- Indexes: transaction_waits_producer and the primary keys.
CREATE FUNCTION append_waits(
    p_queue bigint, p_partition bigint, p_queue_wide boolean, p_hashes uuid[],
    -- One element per duplicate, from append_duplicates:
    p_index integer[], p_in bigint[], p_offset bigint[], p_holder bigint[],
    -- One element per part:
    p_span integer[], p_pid bigint[], p_txn bytea[], INOUT verdicts smallint[],
    OUT held integer[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_kept     CONSTANT smallint := 0;
    c_deadlock CONSTANT smallint := 9;
    v_first   integer := 1;  -- the part's first position
    v_own     boolean[];     -- by position: it belongs to a transaction
    v_txn     transactional_ids;
    v_held    integer[];
    v_holders bigint[];
    v_serials bigint[];
BEGIN
    v_own := array_fill(false, ARRAY[cardinality(p_hashes)]);
    FOR k IN 1 .. cardinality(p_span) LOOP
        IF p_txn[k] <> '' AND verdicts[k] = c_kept AND p_span[k] > 0 THEN
            v_own[v_first : v_first + p_span[k] - 1] := array_fill(true, p_span[k : k]);
            SELECT t.* INTO v_txn FROM transactional_ids t WHERE t.id = p_txn[k];
            WITH waits AS MATERIALIZED (
                SELECT d.i, d.holder, (SELECT x.serial FROM transaction_partitions x
                                        WHERE x.producer_id = d.holder AND x.partition_id = COALESCE(d.partition, p_partition) AND x.first_offset <= d.off
                                        ORDER BY x.serial DESC LIMIT 1) AS serial
                  FROM unnest(p_index, p_in, p_offset, p_holder) d(i, partition, off, holder)
                 WHERE d.i >= v_first AND d.i < v_first + p_span[k] AND d.holder <> p_pid[k]
                UNION ALL
                SELECT m.i, w.producer_id, w.serial
                  FROM (SELECT generate_series(v_first, v_first + p_span[k] - 1) EXCEPT SELECT unnest(p_index)) m(i)
                  JOIN (SELECT x.producer_id, x.serial, unnest(x.hashes) AS hash FROM transaction_waits x
                         WHERE x.queue_id = p_queue AND (p_queue_wide OR x.partition_id = p_partition)
                           AND (x.started_at, x.producer_id) < (v_txn.started_at, p_pid[k])) w ON w.hash = p_hashes[m.i]
            )
            SELECT (SELECT array_agg(DISTINCT w.i) FROM waits w), array_agg(h.holder), array_agg(h.serial) INTO v_held, v_holders, v_serials
              FROM (SELECT DISTINCT w.holder, w.serial FROM waits w) h;
            IF v_held IS NOT NULL THEN
                held := held || v_held;
                INSERT INTO transaction_waits AS w (queue_id, partition_id, producer_id, serial, started_at, hashes, holders, holder_serials)
                VALUES (p_queue, p_partition, p_pid[k], v_txn.serial, v_txn.started_at,
                        ARRAY(SELECT p_hashes[u.i] FROM unnest(v_held) u(i) ORDER BY 1), v_holders, v_serials)
                    ON CONFLICT (queue_id, partition_id, producer_id) DO UPDATE
                   SET hashes = ARRAY(SELECT DISTINCT unnest(w.hashes || EXCLUDED.hashes) ORDER BY 1),
                       holders = EXCLUDED.holders, holder_serials = EXCLUDED.holder_serials
                 WHERE (w.hashes, w.holders, w.holder_serials) <> (EXCLUDED.hashes, EXCLUDED.holders, EXCLUDED.holder_serials);
                IF (p_pid[k], v_txn.serial) IN (
                    WITH RECURSIVE reached(producer, serial) AS (
                        SELECT * FROM unnest(v_holders, v_serials)
                        UNION
                        SELECT h.* FROM reached r
                         CROSS JOIN LATERAL (SELECT x.holders, x.holder_serials FROM transaction_waits x
                                              WHERE x.producer_id = r.producer AND x.serial = r.serial
                                                AND (x.started_at, x.producer_id) < (v_txn.started_at, p_pid[k]) OFFSET 0) w
                         CROSS JOIN LATERAL unnest(w.holders, w.holder_serials) h
                    ) SELECT * FROM reached) THEN
                    verdicts[k] := c_deadlock;
                END IF;
            END IF;
        END IF;
        v_first := v_first + p_span[k];
    END LOOP;
    SELECT array_agg(u.i ORDER BY u.i) INTO held
      FROM (SELECT unnest(held) UNION ALL
            SELECT d.i FROM unnest(p_index, p_holder) d(i, holder) WHERE d.holder IS NOT NULL AND v_own[d.i] IS NOT TRUE) u(i);
END
$$;
