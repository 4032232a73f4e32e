-- results_store is a step of acks_apply. It stores the results in p_acks for the jobs that those acks have completed. p_applied
-- has what ack_apply or unordered_ack returned for each object. So an ack stores nothing if its lease is lost, its job was
-- canceled or already finished, or another ack of the request has dead-lettered the job.
--
-- An element of "results" without a value comes from an ack with a receipt. It has the id for a result that complete has stored.
--
-- Locks: the caller holds the cursors or record locks, so the generations cannot change. Then rows of job_results. Indexes: the primary keys.
CREATE FUNCTION results_store(p_acks jsonb, p_applied jsonb[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied CONSTANT integer := 0;
    v_acked   jsonb;
    a         record;
BEGIN
    FOR a IN SELECT x.* FROM ROWS FROM (jsonb_to_recordset(p_acks) AS (
                 "group" text, partition bigint, offsets bigint[], outcomes text[], receipts bigint[], results jsonb)) WITH ORDINALITY x
              WHERE x.results IS NOT NULL
    LOOP
        v_acked := p_applied[a.ordinality];
        IF a.receipts IS NOT NULL THEN
            PERFORM results_name(a.partition, a."group", array_agg(r."offset"), array_agg(r.id))
               FROM jsonb_to_recordset(a.results) r("offset" bigint, id uuid);
        END IF;
        CONTINUE WHEN (v_acked -> 'status')::integer <> c_applied OR NOT a.results @? '$[*].value';
        INSERT INTO job_results (partition_id, group_name, record_offset, generation, from_sql, queue_id, id_hash, result)
        SELECT DISTINCT ON (r."offset") a.partition, a."group", r."offset", g.generation, false,
               (SELECT p.queue_id FROM log_partitions p WHERE p.id = a.partition), r.id, decode(r.value, 'base64')
          FROM ROWS FROM (jsonb_to_recordset(a.results) AS ("offset" bigint, id uuid, value text)) WITH ORDINALITY r
         CROSS JOIN LATERAL job_generation(a.partition, a."group", r."offset") g
         WHERE r.value IS NOT NULL
           AND (v_acked -> 'canceled' @> to_jsonb(r."offset") OR v_acked -> 'repeats' @> to_jsonb(r."offset")) IS NOT TRUE
           AND ('completed' = ALL (a.outcomes)
                OR r."offset" IN (SELECT w.record_offset FROM winning_acks(a.offsets, a.outcomes, NULL, NULL, NULL) w WHERE w.outcome = 'completed'))
         ORDER BY r."offset", r.ordinality
            ON CONFLICT ON CONSTRAINT job_results_pkey DO UPDATE SET result = excluded.result, stored_at = excluded.stored_at;
    END LOOP;
END
$$;
