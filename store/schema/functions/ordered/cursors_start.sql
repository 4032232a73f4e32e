-- cursors_start creates the missing cursors of the candidates that a claim of p_batch offsets from p_most
-- partitions will reach, unless others turn out to be locked or delayed. It returns their partition ids in ascending order,
-- even if a lock or another call has kept it from creating the cursor.
--
-- Locks: the subscriptions (shared, skipped if locked), which keeps a cursor from outliving a concurrent deletion of
-- its group; new cursors in ascending partition. An insert waits for the commit of another insert of the same
-- cursor, so the caller must hold no cursor with a higher id. Indexes: the primary keys.
CREATE FUNCTION cursors_start(p_group text, p_partitions bigint[], p_most integer, p_batch integer) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now     CONSTANT timestamptz := clock_timestamp();
    v_missing bigint[];
BEGIN
    WITH missing AS MATERIALIZED (
        SELECT r.id, r.queue_id, r.first, r.since
          FROM (SELECT c.id, c.queue_id, c.first, c.since, c.cursor_row, count(*) OVER so_far AS n,
                       sum(d.due) OVER so_far - d.due AS offsets_before
                  FROM ordered_candidates(p_group, p_partitions, v_now) c
                 CROSS JOIN LATERAL (SELECT LEAST(c.stable - c.first, partition_batch(c.leased_max, c.rated, p_batch, p_most)) AS due) d
                 WHERE c.refusal IS NULL WINDOW so_far AS (ORDER BY c.i)) r
         WHERE r.cursor_row IS NULL AND r.n <= p_most AND r.offsets_before < p_batch
    ), created AS (
        INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of)
        SELECT m.id, p_group, m.first, false, v_now, v_now FROM missing m
         CROSS JOIN LATERAL (SELECT FROM subscriptions b
                              WHERE b.queue_id = m.queue_id AND b.group_name = p_group AND b.kind = 'ordered' AND b.created_at = m.since
                                FOR KEY SHARE SKIP LOCKED) subscribed
         ORDER BY m.id
            ON CONFLICT DO NOTHING
    )
    SELECT ARRAY(SELECT m.id FROM missing m ORDER BY m.id) INTO v_missing;
    RETURN v_missing;
END
$$;
