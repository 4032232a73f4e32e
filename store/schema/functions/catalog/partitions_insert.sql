-- partitions_insert creates the named partitions of an HTTP queue that are missing, and returns
-- their ids. They get the free numbers and then the next ones, in the order of the names. The caller
-- must then call partitions_announce.
--
-- Once the queue has deleted partitions, a new one starts above all their offsets, since it may have
-- the name of one. A row of log_txns holds that offset, and is not in the feed.
--
-- Locks: the caller holds the queue's row, from an earlier statement.
-- Indexes: both of log_partitions by queue, both of partition_numbers, partition_floors_pkey.
CREATE FUNCTION partitions_insert(p_queue bigint, p_names text[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    f         record;
    v_free    integer[] := '{}';
    v_ids     bigint[];
    v_numbers integer[];
BEGIN
    SELECT x.ctid, x.reused, x.next_offset INTO f FROM partition_floors x WHERE x.queue_id = p_queue ORDER BY x.freed DESC, x.reused DESC LIMIT 1;
    IF FOUND THEN
        v_free := ARRAY(SELECT x.number FROM partition_numbers x WHERE x.queue_id = p_queue AND x.freed_as > f.reused
                         ORDER BY x.freed_as LIMIT cardinality(p_names));
    END IF;
    WITH added AS (
        INSERT INTO log_partitions (queue_id, number, name, start_offset, txns_start)
        SELECT p_queue, COALESCE(v_free[m.k], (SELECT c.partitions FROM partition_count(p_queue) c) + m.k - cardinality(v_free) - 1), m.name,
               COALESCE(f.next_offset, 0), COALESCE(f.next_offset, 0)
          FROM (SELECT n.name, row_number() OVER (ORDER BY n.i)::integer AS k
                  FROM (SELECT u.name, min(u.i) AS i FROM unnest(p_names) WITH ORDINALITY u(name, i) GROUP BY u.name) n
                 WHERE (SELECT true FROM partition_named(p_queue, n.name)) IS NULL) m
         ORDER BY m.k
        RETURNING id, number
    )
    SELECT COALESCE(array_agg(a.id), '{}'), array_agg(a.number) INTO v_ids, v_numbers FROM added a;
    IF v_ids <> '{}' AND v_free <> '{}' THEN
        UPDATE partition_floors x SET reused = x.reused + LEAST(cardinality(v_ids), cardinality(v_free)) WHERE x.ctid = f.ctid;
    END IF;
    IF v_ids <> '{}' AND f.next_offset > 0 THEN
        INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, id_hi, id_lo, hashes, queue_id, xact)
        SELECT u.id, f.next_offset - 1, f.next_offset - 1, clock_timestamp(), -1, 0, 0, '{}', p_queue, NULL FROM unnest(v_ids) u(id);
        INSERT INTO partition_numbers (queue_id, number, first_offset) SELECT p_queue, unnest(v_numbers), f.next_offset
            ON CONFLICT (queue_id, number) DO UPDATE SET first_offset = EXCLUDED.first_offset;
    END IF;
    RETURN v_ids;
END
$$;
