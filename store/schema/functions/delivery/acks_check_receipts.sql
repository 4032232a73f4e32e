-- acks_check_receipts is a step of acks_apply. An object's "receipts" lists the offsets whose attempts have called complete. Such an
-- attempt has succeeded only if its transaction has committed. So the result has the outcome failed instead of completed
-- for each of those offsets that has no receipt, and lists them in "no_receipt".
--
-- If the transaction commits after all, the sweep of receipts completes the job.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION acks_check_receipts(p_acks jsonb) RETURNS jsonb
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_reason CONSTANT text := 'complete was called, but its transaction did not commit';
    a        record;
BEGIN
    FOR a IN
        SELECT x.*, m.missing
          FROM ROWS FROM (jsonb_to_recordset(p_acks) AS ("group" text, partition bigint, offsets bigint[], outcomes text[], reasons text[], receipts bigint[]))
               WITH ORDINALITY x
         CROSS JOIN LATERAL (SELECT ARRAY(SELECT o FROM unnest(x.receipts) o WHERE (SELECT true FROM job_receipt(x.partition, x."group", o)) IS NULL) OFFSET 0) m(missing)
         WHERE m.missing <> '{}'
    LOOP
        p_acks := jsonb_set(p_acks, ARRAY[(a.ordinality - 1)::text], (p_acks -> (a.ordinality::integer - 1)) - 'range' || (
            SELECT jsonb_build_object('no_receipt', a.missing,
                                      'outcomes', jsonb_agg(CASE WHEN u.fails THEN 'failed' ELSE u.outcome END ORDER BY u.i),
                                      'reasons', jsonb_agg(CASE WHEN u.fails THEN c_reason ELSE COALESCE(u.reason, '') END ORDER BY u.i))
              FROM (SELECT y.*, y.outcome = 'completed' AND y.o IN (SELECT unnest(a.missing)) AS fails
                      FROM unnest(a.offsets, a.outcomes, a.reasons) WITH ORDINALITY y(o, outcome, reason, i)) u));
    END LOOP;
    RETURN p_acks;
END
$$;
