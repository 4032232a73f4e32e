-- share_ack_uncanceled retries a refused share_ack of a share group's member, without the records that were canceled while the
-- member held them. Kafka has one result for all acks of a partition, so those records must not fail the others. It returns the
-- number of records finished, or null if none was canceled, none is left, or the rest is refused too.
--
-- Locks: the caller holds that of share_lock. Indexes: the primary keys.
CREATE FUNCTION share_ack_uncanceled(s share_progress, p_member text, p_acks jsonb, p_lock_ms bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_canceled CONSTANT int8multirange := (
        SELECT range_agg(int8range(o, o + 1)) FROM canceled_offsets(p_member, s.partition_id, s.group_name) o
         WHERE o < s.next_offset AND NOT share_unfinished(s, o));  -- a seek may have delivered it again
BEGIN
    SELECT jsonb_agg(jsonb_build_object('first', lower(p.part), 'last', upper(p.part) - 1, 'outcome', a.outcome) ORDER BY p.part) INTO p_acks
      FROM jsonb_to_recordset(p_acks) a(first bigint, last bigint, outcome text)
     -- A range cannot end at the highest bigint. No member holds next_offset, so such an ack is still refused.
     CROSS JOIN LATERAL int8range(LEAST(a.first, s.next_offset), LEAST(a.last, s.next_offset), '[]') r(named)
     CROSS JOIN LATERAL unnest(int8multirange(r.named) - v_canceled) p(part);
    RETURN CASE WHEN p_acks IS NOT NULL THEN (share_ack(s, p_member, p_acks, p_lock_ms)).finished END;
END
$$;
