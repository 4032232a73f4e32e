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
        SELECT range_agg(int8range(d.record_offset, d.record_offset + 1)) FROM canceled_deliveries d
         WHERE d.holder = p_member AND d.partition_id = s.partition_id AND d.group_name = s.group_name
           AND d.record_offset < s.next_offset AND NOT share_unfinished(s, d.record_offset));  -- a seek may have delivered it again
BEGIN
    SELECT jsonb_agg(jsonb_build_array(lower(p.part), upper(p.part) - 1, a.ack -> 2) ORDER BY p.part) INTO p_acks
      FROM jsonb_array_elements(p_acks) a(ack)
     -- A range cannot end at the highest bigint. No member holds next_offset, so such an ack is still refused.
     CROSS JOIN LATERAL int8range(LEAST((a.ack -> 0)::bigint, s.next_offset), LEAST((a.ack -> 1)::bigint, s.next_offset), '[]') r(named)
     CROSS JOIN LATERAL unnest(int8multirange(r.named) - v_canceled) p(part);
    RETURN CASE WHEN p_acks IS NOT NULL THEN share_ack(s, p_member, p_acks, p_lock_ms, NULL) END;
END
$$;
