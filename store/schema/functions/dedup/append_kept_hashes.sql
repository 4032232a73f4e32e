-- append_kept_hashes is a step of append. It replaces the hashes of the parts that are left out with the nil UUID, so
-- that their ids are not searched and the others keep their positions. p_verdicts and p_span have one element per part.
--
-- Locks: none.
CREATE FUNCTION append_kept_hashes(p_hashes uuid[], p_verdicts smallint[], p_span integer[]) RETURNS uuid[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_nil    CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
    c_kept   CONSTANT smallint := 0;
    v_offset integer := 0;
BEGIN
    FOR k IN 1 .. cardinality(p_verdicts) LOOP
        IF p_verdicts[k] <> c_kept THEN
            FOR j IN v_offset + 1 .. v_offset + p_span[k] LOOP
                p_hashes[j] := c_nil;
            END LOOP;
        END IF;
        v_offset := v_offset + p_span[k];
    END LOOP;
    RETURN p_hashes;
END
$$;
