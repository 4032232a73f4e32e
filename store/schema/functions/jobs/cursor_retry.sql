-- cursor_retry ends the retry delays or holds of an ordered group's jobs at p_offsets. A job that is no replay ends the delay of
-- its whole partition. With p_again, a job that has had its last delivery gets one more.
--
-- Locks: the cursor's rows in retries and cursor_replays. The caller holds the cursor's lock. Indexes: the primary keys.
CREATE FUNCTION cursor_retry(c cursors, p_offsets bigint[], p_again boolean) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_now     CONSTANT timestamptz := clock_timestamp();
    v_replays bigint := 0;
BEGIN
    IF p_again AND c.isolated_offset = ANY (p_offsets) THEN
        UPDATE cursors x SET isolated_offset = NULL WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name;
    END IF;
    IF c.replay_from IS NOT NULL THEN
        UPDATE cursor_replays r SET due_at = LEAST(r.due_at, v_now), last_delivery = r.last_delivery AND NOT p_again WHERE r.ctid = ANY (ARRAY(
            SELECT (SELECT x.ctid FROM cursor_replays x WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name AND x.record_offset = o)
              FROM unnest(p_offsets) o));
        GET DIAGNOSTICS v_replays = ROW_COUNT;
        PERFORM replays_save(c, c.replay_from) WHERE v_replays > 0;
    END IF;
    IF v_replays = cardinality(p_offsets) THEN
        RETURN;
    ELSIF c.not_before = 'infinity' THEN  -- this also ends a hold whose jobs were deleted
        UPDATE retries r SET held = false WHERE r.ctid = ANY (ARRAY(
            SELECT (SELECT x.ctid FROM retries x WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name AND x.record_offset = o)
              FROM unnest(p_offsets) o));
        UPDATE cursors x SET not_before = v_now
         WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name AND cursor_held(c.partition_id, c.group_name) = '{}';
    ELSIF c.not_before > v_now THEN
        UPDATE cursors x SET not_before = v_now WHERE x.partition_id = c.partition_id AND x.group_name = c.group_name;
    END IF;
END
$$;
