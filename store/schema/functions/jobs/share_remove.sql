-- share_remove finishes the records at the ascending p_offsets, which the group has acquired and not finished. It is the step that
-- cancels them. A canceled replay counts as finished.
--
-- Locks: the replayed dead letters. The caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_remove(s share_progress, p_offsets bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_rows      tid[];
    v_in_ranges int8multirange;
    v_rest      int8range;
    r           share_ranges;
BEGIN
    SELECT array_agg(w.ctid) FILTER (WHERE w.ctid IS NOT NULL), range_agg(int8range(o, o + 1)) FILTER (WHERE w.ctid IS NULL)
      INTO v_rows, v_in_ranges FROM unnest(p_offsets) o
      LEFT JOIN LATERAL (SELECT x.ctid FROM share_retries x WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.record_offset = o LIMIT 1) w ON true;
    IF v_rows IS NOT NULL THEN
        s := share_retries_delete(s, v_rows);
    END IF;
    IF v_in_ranges IS NOT NULL THEN
        FOR r IN
            DELETE FROM share_ranges x
             WHERE x.partition_id = s.partition_id AND x.group_name = s.group_name AND x.last_offset >= lower(v_in_ranges)
               AND int8range(x.first_offset, x.last_offset + 1) && v_in_ranges
            RETURNING x.*
        LOOP
            FOR v_rest IN SELECT unnest(int8multirange(int8range(r.first_offset, r.last_offset + 1)) - v_in_ranges) LOOP
                r.first_offset := lower(v_rest);
                r.last_offset := upper(v_rest) - 1;
                INSERT INTO share_ranges SELECT r.*;
            END LOOP;
        END LOOP;
    END IF;
    IF s.replayed THEN
        PERFORM share_replays_done(s, (SELECT jsonb_agg(jsonb_build_object('first', o, 'last', o, 'outcome', 'completed')) FROM unnest(p_offsets) o));
    END IF;
    PERFORM share_save(s);
END
$$;
