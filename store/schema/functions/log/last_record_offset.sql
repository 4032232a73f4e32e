-- last_record_offset returns the last offset of a segment's last batch that is not a transaction
-- marker, or -1 if it has only markers. The header ends with 32 bytes per batch.
--
-- Locks: none.
CREATE FUNCTION last_record_offset(p_header bytea, p_base bigint, p_end bigint) RETURNS bigint
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_control CONSTANT integer := 1;
    v_entry   integer := octet_length(p_header) - 32;
BEGIN
    WHILE p_end >= p_base AND v_entry >= 0 LOOP
        IF get_byte(p_header, v_entry + 19) & c_control = 0 THEN
            RETURN p_end;
        END IF;
        -- A marker covers one offset, after its gap.
        p_end := p_end - 1 - ('x' || encode(substr(p_header, v_entry + 5, 4), 'hex'))::bit(32)::bigint;
        v_entry := v_entry - 32;
    END LOOP;
    RETURN -1;
END
$$;
