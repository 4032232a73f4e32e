-- run_write stores a sorted run: an index of a partition's id hashes from offset p_first to p_last, which are boundaries of
-- rows of log_txns. Those rows do not change, so appends can continue meanwhile.
--
-- p_entries ascends, and has an entry for each hash in that range. p_ends has the position at which each block of entries
-- ends, including empty blocks.
--
-- A merged run atomically replaces the runs with the last offsets p_replaced, which must all be of level p_level - 1. With an
-- empty p_replaced, the run is the newest, and is stored only if no run ends above p_above. The result is true, or null if
-- another broker wrote or merged those runs first.
--
-- It is plain SQL because PL/pgSQL would copy the arrays once for each block.
--
-- Locks: an advisory lock of the partition, which serializes these calls. Indexes: log_runs_pkey, log_run_blocks_pkey.
CREATE FUNCTION run_write(
    p_partition bigint,
    p_above     bigint,
    p_replaced  bigint[],
    p_first     bigint,
    p_last      bigint,
    p_level     integer,
    p_ids       integer,
    p_entries   bigint[],
    p_ends      integer[]
) RETURNS boolean
LANGUAGE sql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
    -- Each statement takes a new snapshot, so the later ones see what was committed during this wait.
    SELECT pg_advisory_xact_lock(hashtextextended(current_schema() || ' run', p_partition));

    DELETE FROM log_runs d
     WHERE d.partition_id = p_partition AND d.last_offset = ANY (p_replaced)
       AND cardinality(p_replaced) = (SELECT count(*) FROM log_runs r
                                       WHERE r.partition_id = p_partition AND r.last_offset = ANY (p_replaced)
                                         AND r.level = p_level - 1);
    DELETE FROM log_run_blocks d
     WHERE d.partition_id = p_partition AND d.last_offset = ANY (p_replaced) AND d.last_offset >= (SELECT min(r) FROM unnest(p_replaced) r)
       AND NOT EXISTS (SELECT FROM log_runs r
                        WHERE r.partition_id = p_partition AND r.last_offset = ANY (p_replaced));
    INSERT INTO log_run_blocks (partition_id, last_offset, block, entries)
    SELECT p_partition, p_last, b.i - 1, p_entries[b.a : b.z]
      FROM (SELECT e.i, e.z, COALESCE(lag(e.z) OVER (ORDER BY e.i), 0) + 1 AS a
              FROM unnest(p_ends) WITH ORDINALITY e(z, i)) b
     WHERE b.a <= b.z
       AND NOT EXISTS (SELECT FROM log_runs r
                        WHERE r.partition_id = p_partition
                          AND (r.last_offset = ANY (p_replaced) OR r.first_offset <= p_first AND r.last_offset >= p_last
                               OR cardinality(p_replaced) = 0 AND r.last_offset > p_above));
    INSERT INTO log_runs (partition_id, last_offset, first_offset, level, ids, blocks)
    SELECT p_partition, p_last, p_first, p_level, p_ids, cardinality(p_ends)
     WHERE NOT EXISTS (SELECT FROM log_runs r
                        WHERE r.partition_id = p_partition
                          AND (r.last_offset = ANY (p_replaced) OR r.first_offset <= p_first AND r.last_offset >= p_last
                               OR cardinality(p_replaced) = 0 AND r.last_offset > p_above))
    RETURNING true;
$$;
