-- claims_allowed is a step of claims_fast. For each claim in p_claims whose queue has a rate, the result has at that
-- claim's index how many messages it may lease. The caller must then call claims_count.
--
-- Locks: the cursors, then those of rates_allow. All are skipped if locked. Indexes: the primary keys.
CREATE FUNCTION claims_allowed(p_claims integer[], p_group text[], p_partition bigint[], p_batch integer[]) RETURNS integer[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_allowed integer[];
    v_jobs    integer[];
    v_queue   queues;
    g         record;
BEGIN
    -- Of two claims for one cursor, only the first is allowed any message.
    FOR g IN SELECT c.queue_id, c.group_name, array_agg(c.i ORDER BY c.i) AS claims, array_agg(p_partition[c.i] ORDER BY c.i) AS partitions,
                    array_agg(p_batch[c.i] ORDER BY c.i) AS jobs
               FROM (SELECT min(i) AS i, p_group[i] AS group_name, (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id) AS queue_id
                       FROM unnest(p_claims) i CROSS JOIN LATERAL (SELECT p_partition[i] AS id OFFSET 0) u
                      WHERE (SELECT true FROM cursors x WHERE x.partition_id BETWEEN u.id AND u.id AND x.group_name = p_group[i]
                              ORDER BY x.partition_id DESC LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED)
                      GROUP BY u.id, 2) c
              GROUP BY c.queue_id, c.group_name
    LOOP
        SELECT q.* INTO v_queue FROM queues q WHERE q.id = g.queue_id;
        CONTINUE WHEN has_rates(v_queue) IS NOT TRUE;
        v_jobs := rates_allow(v_queue, g.group_name, false, g.partitions, g.jobs);
        FOR n IN 1 .. cardinality(v_jobs) LOOP
            -- Earlier claims may use less than they were allowed, so only claim can tell how much is left for a later one.
            v_allowed[g.claims[n]] := CASE WHEN n = 1 OR v_queue.max_rate = 0 OR v_jobs[n] = g.jobs[n] THEN v_jobs[n] ELSE 0 END;
        END LOOP;
    END LOOP;
    RETURN v_allowed;
END
$$;
