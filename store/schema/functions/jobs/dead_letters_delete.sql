-- dead_letters_delete deletes dead letters, and their segments unless another letter needs them.
-- It skips a letter whose replay is pending. It returns the number deleted. A retry with the same
-- p_call returns the result of the first attempt. The letters' jobs count as discarded, unless they were replayed.
--
-- Locks: the call's advisory lock; those of dead_letters_end; the letters in ascending id; then dead_segments in ascending
-- (partition, offset), which keeps a segment from being deleted while it gains a letter.
-- Indexes: dead_letters_pkey, dead_letters_segment, dead_segments_pkey.
CREATE FUNCTION dead_letters_delete(p_call uuid, p_ids bigint[]) RETURNS integer
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_answer jsonb := call_begin(p_call);
    v_ids    bigint[];
    v_n      integer := 0;
    v_copies tid[];
BEGIN
    IF v_answer IS NOT NULL THEN
        RETURN v_answer;
    END IF;
    PERFORM dead_letters_end(p_ids);
    v_ids := ARRAY(SELECT l.id FROM dead_letters l WHERE l.id = ANY (p_ids) AND l.replay IS DISTINCT FROM 'pending' ORDER BY l.id FOR UPDATE);
    v_copies := ARRAY(
        SELECT d.ctid FROM (SELECT DISTINCT l.partition_id, l.segment_end FROM (SELECT x.* FROM dead_letters x WHERE x.id = ANY (v_ids) OFFSET 0) l
                             ORDER BY l.partition_id, l.segment_end) s
         CROSS JOIN LATERAL (SELECT x.ctid FROM dead_segments x WHERE x.partition_id = s.partition_id AND x.end_offset = s.segment_end LIMIT 1 FOR UPDATE) d);
    DELETE FROM dead_letters l WHERE l.id = ANY (v_ids);
    GET DIAGNOSTICS v_n = ROW_COUNT;
    DELETE FROM dead_segments d
     WHERE d.ctid = ANY (v_copies) AND (SELECT true FROM dead_letters l WHERE l.partition_id = d.partition_id AND l.segment_end = d.end_offset LIMIT 1) IS NULL;
    PERFORM call_end(p_call, to_jsonb(v_n));
    RETURN v_n;
END
$$;
