-- keys_backlog_drop prepares a seek or a deletion, whose single commit could not delete millions of waiting records in time.
-- The arrays have one element per group and partition. If they have more than c_fits rows of share_retries in total, it deletes
-- up to c_rows_max unstarted records below p_before in one partition, and returns true: the caller should call it again.
-- It deletes the highest offsets, so each key's remaining records below p_before have no gap.
--
-- Locks: those of share_lock and skips_add, for one partition. Indexes: the primary keys.
CREATE FUNCTION keys_backlog_drop(p_partitions bigint[], p_groups text[], p_before bigint[]) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_fits     CONSTANT integer := 1000000;  -- rows that one commit may delete
    c_many     CONSTANT integer := 500;      -- rows that are worth a commit
    c_rows_max CONSTANT integer := 50000;
    v_rows     tid[];
    s          share_progress;
    k          record;
BEGIN
    FOR k IN SELECT u.*, sum(p.retries) OVER () AS total FROM unnest(p_partitions, p_groups, p_before) u(id, name, before)
              CROSS JOIN LATERAL (SELECT x.retries FROM share_progress x WHERE x.partition_id = u.id AND x.group_name = u.name ORDER BY x.version DESC LIMIT 1) p
              WHERE p.retries > c_many
    LOOP
        EXIT WHEN k.total <= c_fits;
        v_rows := ARRAY(SELECT r.ctid FROM share_retries r
                         WHERE r.partition_id = k.id AND r.group_name = k.name AND r.record_offset < k.before AND NOT r.started
                         ORDER BY r.record_offset DESC LIMIT c_rows_max);
        IF cardinality(v_rows) > c_many THEN
            s := share_lock(k.id, k.name);
            IF s.version IS NOT NULL THEN  -- a row that has changed since has another ctid, which this statement's snapshot keeps from reuse
                PERFORM skips_add(ARRAY[ROW(k.name, k.id, NULL, range_agg(int8range(r.record_offset, r.record_offset + 1)), false)::group_skips], ARRAY[k.id])
                   FROM share_retries r WHERE r.ctid = ANY (v_rows) HAVING count(*) > 0;
                PERFORM share_save(share_retries_delete(s, v_rows));
            END IF;
            RETURN true;
        END IF;
    END LOOP;
    RETURN false;
END
$$;
