-- transaction_acks is a step of transaction. It applies acks with acks_apply, and reports the first that settles nothing,
-- for which the caller must roll back. Outside a transaction such an ack is harmless, but here the pushes would be stored
-- twice, or for a canceled job.
--
-- refused is null, or {ack, verdict} for the first such entry (from 0). The verdict is the status of
-- ack_apply or one of the constants below.
--
-- ack_apply checks only the acks that name a lease. The others are checked here, against the cursor as it was
-- before them: each must complete or dead-letter an unfinished message, or return one that awaits an ack.
--
-- Locks: those of acks_apply, in its order. Indexes: the primary keys.
CREATE FUNCTION transaction_acks(p_acks jsonb, p_acked_max integer, OUT results jsonb, OUT refused jsonb)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_applied   CONSTANT integer := 0;
    c_canceled  CONSTANT integer := 4;
    c_repeated  CONSTANT integer := 5;
    v_before    cursors[];  -- by entry, for those without a lease
    v_verdict   integer;
    v_offsets   bigint[];
    c           cursors;
    a           record;
BEGIN
    IF p_acks @? '$[*] ? (@.lease == null)' THEN
        FOR a IN SELECT x.* FROM ROWS FROM (jsonb_to_recordset(p_acks) AS ("group" text, partition bigint, lease uuid, unordered boolean)) WITH ORDINALITY x
                  ORDER BY x.unordered IS NOT TRUE, x.ordinality
        LOOP
            IF a.unordered THEN
                PERFORM share_lock(a.partition, a."group");
                CONTINUE;
            END IF;
            SELECT x.* INTO c FROM cursors x WHERE x.partition_id = a.partition AND x.group_name = a."group" FOR NO KEY UPDATE;
            IF a.lease IS NULL THEN
                v_before[a.ordinality] := CASE WHEN c.delivery_as_of IS DISTINCT FROM c.committed_at THEN delivery_reset(c) ELSE c END;
            END IF;
        END LOOP;
    END IF;

    results := acks_apply(p_acks, p_acked_max);

    FOR i IN 0 .. jsonb_array_length(results) - 1 LOOP
        v_verdict := CASE WHEN results -> i ->> 'canceled' IS NOT NULL THEN c_canceled ELSE (results -> i -> 'status')::integer END;
        IF v_verdict = c_applied AND results -> i -> 'repeated' = 'true' THEN
            v_verdict := c_repeated;
        ELSIF v_verdict = c_applied AND p_acks -> i -> 'lease' = 'null' THEN
            c := v_before[i + 1];
            SELECT COALESCE(r.offsets, x.offsets) AS offsets, x.outcomes INTO a
              FROM jsonb_to_record(p_acks -> i) x(offsets bigint[], outcomes text[]), jsonb_to_record(results -> i) r(offsets bigint[]);
            -- The offsets whose acks had nothing to settle. A cursor that did not exist then was not locked.
            v_offsets := ARRAY(
                SELECT o FROM unnest(a.offsets) o WHERE (o >= c.next_offset) IS NOT TRUE
                UNION (SELECT unnest(a.offsets) INTERSECT SELECT unnest(c.acked))
                UNION (SELECT u.o FROM unnest(a.offsets, a.outcomes) u(o, outcome)
                        WHERE u.outcome NOT IN ('completed', 'dlq') AND (u.o <= c.lease_end) IS NOT TRUE
                       EXCEPT SELECT unnest(c.late_offsets)));
            IF v_offsets <> '{}' THEN
                v_verdict := CASE WHEN v_offsets && ARRAY(
                    SELECT o FROM unnest(ARRAY[c.lease_id, c.late_lease]) lease, canceled_offsets(lease::text, c.partition_id, c.group_name) o
                ) THEN c_canceled ELSE c_repeated END;
            END IF;
        END IF;
        IF v_verdict <> c_applied THEN
            refused := jsonb_build_object('ack', i, 'verdict', v_verdict);
            RETURN;
        END IF;
    END LOOP;
END
$$;
