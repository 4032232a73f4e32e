-- append_cut is a step of append. It removes the parts with a verdict other than 0
-- from one segment. The arrays before the INOUT parameters have one element per part.
--
-- Locks: none.
CREATE FUNCTION append_cut(
    p_verdicts smallint[], p_bytes integer[], p_batches integer[], p_span integer[],
    INOUT header bytea, INOUT data bytea, INOUT hashes uuid[], INOUT ttls bigint[]
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_kept   CONSTANT smallint := 0;
    c_entry  CONSTANT integer := 32;  -- header bytes per batch
    v_header CONSTANT bytea := header;
    v_data   CONSTANT bytea := data;
    v_hashes CONSTANT uuid[] := hashes;
    v_ttls   CONSTANT bigint[] := ttls;
    v_entry  integer := octet_length(header) - c_entry * (SELECT sum(n) FROM unnest(p_batches) n);
    v_byte   integer := 0;
    v_offset integer := 0;
BEGIN
    header := substr(v_header, 1, v_entry);
    data := ''; hashes := '{}'; ttls := '{}';
    FOR k IN 1 .. cardinality(p_verdicts) LOOP
        IF p_verdicts[k] = c_kept THEN
            header := header || substr(v_header, v_entry + 1, c_entry * p_batches[k]);
            data := data || substr(v_data, v_byte + 1, p_bytes[k]);
            hashes := hashes || v_hashes[v_offset + 1 : v_offset + p_span[k]];
            ttls := ttls || v_ttls[v_offset + 1 : v_offset + p_span[k]];
        END IF;
        v_entry := v_entry + c_entry * p_batches[k];
        v_byte := v_byte + p_bytes[k];
        v_offset := v_offset + p_span[k];
    END LOOP;
END
$$;
