-- transaction_acks is a step of transaction. It applies acks with acks_apply, and reports the first that settles nothing,
-- for which the caller must roll back. Outside a transaction such an ack is harmless, but here the pushes would be stored
-- twice, or for a canceled job.
--
-- refused is null, or {ack, verdict} for the first such entry (from 0). The verdict is the status of
-- ack_apply or one of the constants below.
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
    v_verdict   integer;
BEGIN
    results := acks_apply(p_acks, p_acked_max);

    FOR i IN 0 .. jsonb_array_length(results) - 1 LOOP
        v_verdict := CASE WHEN results -> i ->> 'canceled' IS NOT NULL THEN c_canceled ELSE (results -> i -> 'status')::integer END;
        IF v_verdict = c_applied AND results -> i -> 'repeated' = 'true' THEN
            v_verdict := c_repeated;
        END IF;
        IF v_verdict <> c_applied THEN
            refused := jsonb_build_object('ack', i, 'verdict', v_verdict);
            RETURN;
        END IF;
    END LOOP;
END
$$;
