-- append_sequence_check is a step of append. It returns the verdict for a batch that does not simply follow its
-- producer's newest one, by Kafka's rules. Sequence numbers wrap around after 2^31 - 1.
--
-- Locks: none. The caller holds the partition.
CREATE FUNCTION append_sequence_check(
    p_state   producers,  -- with the producer's last batches, five at most
    p_epoch   integer,
    p_first   integer,    -- the batch's sequence numbers
    p_last    integer,
    OUT verdict     smallint,
    OUT base_offset bigint  -- of the original, if the batch is a resend
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_kept         CONSTANT smallint := 0;
    c_resend       CONSTANT smallint := 1;
    c_out_of_order CONSTANT smallint := 2;
    c_fenced       CONSTANT smallint := 3;
    c_forgotten    CONSTANT smallint := 4;
    v_batches      CONSTANT integer := cardinality(p_state.first_seqs);
BEGIN
    IF p_epoch <> p_state.epoch THEN
        verdict := CASE WHEN p_epoch < p_state.epoch THEN c_fenced
                        WHEN p_first = 0 THEN c_kept  -- a new epoch starts at sequence 0
                        ELSE c_out_of_order END;
        RETURN;
    END IF;
    FOR i IN REVERSE v_batches .. 1 LOOP
        IF p_state.first_seqs[i] = p_first AND p_state.last_seqs[i] = p_last THEN
            verdict := c_resend;
            base_offset := p_state.base_offsets[i];
            RETURN;
        END IF;
    END LOOP;
    verdict := CASE WHEN p_first = (p_state.last_seqs[v_batches]::bigint + 1) & 2147483647 THEN c_kept
                    -- Only a batch before all five remembered ones is surely a resend.
                    WHEN v_batches >= 5 AND (p_state.first_seqs[1]::bigint - p_last) & 2147483647 BETWEEN 1 AND 1073741823 THEN c_forgotten
                    ELSE c_out_of_order END;
END
$$;
