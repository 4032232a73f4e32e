-- share_skip returns the runs of a proposal for share_grant, with the offsets p_skipped marked as
-- holding no deliverable record.
--
-- Locks: none.
CREATE FUNCTION share_skip(p_skipped bigint[], INOUT firsts bigint[], INOUT lasts bigint[], INOUT producers bigint[])
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_hole    CONSTANT bigint := -2;
    v_skipped CONSTANT int8multirange := (SELECT range_agg(int8range(o, o + 1)) FROM unnest(p_skipped) o WHERE o <= lasts[cardinality(lasts)]);
BEGIN
    IF v_skipped IS NULL THEN
        RETURN;
    END IF;
    SELECT array_agg(lower(p.part) ORDER BY p.part), array_agg(upper(p.part) - 1 ORDER BY p.part), array_agg(p.producer ORDER BY p.part)
      INTO firsts, lasts, producers
      FROM unnest(firsts, lasts, producers) u(first, last, producer)
     CROSS JOIN LATERAL int8multirange(int8range(u.first, u.last + 1)) w(run)
     CROSS JOIN LATERAL (SELECT unnest(w.run - v_skipped), u.producer UNION ALL SELECT unnest(w.run * v_skipped), c_hole) p(part, producer);
END
$$;
