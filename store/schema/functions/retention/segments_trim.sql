-- segments_trim deletes finished jobs that lie behind unfinished ones. It replaces segments with versions that have only the offsets
-- p_kept, and deletes those with no records left. The other arguments are those of segments_compact.
--
-- It returns false and changes nothing unless all segments are still as they were read, and trimmable_offsets has every other offset
-- of them. It checks that under the retention lock, as retention_raise does. log_txns is unchanged, so the ids still count.
--
-- Locks: the partition, so appends wait; then the retention lock, which it does not wait for; then the objects, shared.
-- Indexes: the primary keys.
CREATE FUNCTION segments_trim(
    p_partition bigint, p_kept bigint[],
    p_end bigint[], p_was bytea[], p_new_end bigint[], p_records integer[], p_size integer[], p_header bytea[], p_data bytea[]
) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    p         log_partitions;
    v_found   integer;
    v_removed int8multirange;
BEGIN
    SELECT x.* INTO p FROM log_partitions x WHERE x.id = p_partition FOR NO KEY UPDATE;
    IF NOT FOUND OR NOT pg_try_advisory_xact_lock(retention_lock_key(p.queue_id)) THEN
        RETURN false;
    END IF;
    SELECT count(*), range_agg(int8range(GREATEST(s.base_offset, p.start_offset), s.end_offset + 1)) INTO v_found, v_removed
      FROM unnest(p_end, p_was) u(end_offset, header)
     CROSS JOIN LATERAL (SELECT x.base_offset, x.end_offset, x.header FROM log_segments x WHERE x.partition_id = p_partition AND x.end_offset = u.end_offset LIMIT 1) s
     WHERE s.header = u.header AND s.end_offset >= p.start_offset;
    v_removed := v_removed - (SELECT COALESCE(range_agg(int8range(o, o + 1)), '{}') FROM unnest(p_kept) o);
    IF v_found < cardinality(p_end) OR isempty(v_removed) THEN
        RETURN false;
    ELSIF NOT v_removed <@ trimmable_offsets(p_partition, lower(v_removed), upper(v_removed)) THEN
        RETURN false;
    END IF;

    PERFORM trim_record(p, v_removed, p_end[cardinality(p_end)] + 1);
    FOR i IN 1 .. cardinality(p_end) LOOP
        IF p_records[i] = 0 THEN
            DELETE FROM log_segments WHERE partition_id = p_partition AND end_offset = p_end[i];
        ELSE
            UPDATE log_segments SET end_offset = p_new_end[i], records = p_records[i], size = p_size[i], header = p_header[i], data = p_data[i]
             WHERE partition_id = p_partition AND end_offset = p_end[i];
        END IF;
    END LOOP;
    -- If this commit is lost, the old rows are back. So appends need not wait for its flush.
    PERFORM set_config('synchronous_commit', 'off', true);
    RETURN true;
END
$$;
