-- segment_timestamp returns the largest record timestamp of a segment, in milliseconds. It
-- ignores batches that lie within the first p_skip offsets. It returns null for a truncated header or an
-- unknown version. queen/internal/segment/header.go defines the layout.
--
-- Locks: none. Indexes: none.
CREATE FUNCTION segment_timestamp(p_header bytea, p_skip bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_header CONSTANT bytea := p_header || ''; -- detoasted once
    v_at     integer;
    v_entry  bit(256);
    v_max    bigint := -1;
BEGIN
    IF octet_length(v_header) < 32 THEN
        RETURN NULL;
    END IF;
    v_at := get_byte(v_header, 2) * 256 + get_byte(v_header, 3);
    CASE get_byte(v_header, 0)
    WHEN 1, 2 THEN
        v_at := v_at + 4 + get_byte(v_header, 1) * 20;
    WHEN 3 THEN
        v_at := v_at + 7 + (get_byte(v_header, 4) * 256 + get_byte(v_header, 5)) * CASE get_byte(v_header, 6) & 2 WHEN 0 THEN 20 ELSE 28 END;
    ELSE
        RETURN NULL;
    END CASE;
    WHILE v_at + 32 <= octet_length(v_header) LOOP
        v_entry := ('x' || encode(substr(v_header, v_at + 1, 32), 'hex'))::bit(256);
        p_skip := p_skip - substring(v_entry, 33, 32)::bigint - substring(v_entry, 65, 32)::bigint; -- gap and span
        IF p_skip < 0 THEN
            v_max := GREATEST(v_max, substring(v_entry, 161, 64)::bigint);
        END IF;
        v_at := v_at + 32;
    END LOOP;
    RETURN v_max;
END
$$;
