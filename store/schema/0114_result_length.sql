-- A result from SQL is measured before it is copied. Trimming a text of 30 MB took over 500 MB.

-- Returns a result as it is stored, or null for none. It has the rule of api.CheckResult, and raises an error for any other text.
CREATE OR REPLACE FUNCTION result_admit(p_result text) RETURNS bytea
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    c_bytes_max CONSTANT integer := 65536;
    c_depth_max CONSTANT integer := 500;
    v_length    integer := octet_length(p_result);
    v_text      text;
    v_bytes     bytea;
    v_depth     bigint;
BEGIN
    IF v_length <= 2 * c_bytes_max THEN  -- this leaves room for white space at its ends, and for the database's encoding
        v_text := btrim(p_result, E' \t\r\n');
        v_bytes := convert_to(v_text, 'UTF8'::name);
        v_length := octet_length(v_bytes);
    END IF;
    IF v_length > c_bytes_max THEN
        RAISE program_limit_exceeded USING MESSAGE = format('the result has %s bytes, and may have at most %s', v_length, c_bytes_max),
            HINT = 'Store a large result elsewhere, and return its key.';
    END IF;
    IF v_length - octet_length(translate(v_text, '[{', '')) > c_depth_max THEN
        SELECT max(d.depth) INTO v_depth
          FROM (SELECT sum(CASE WHEN b.bracket IN ('[', '{') THEN 1 ELSE -1 END) OVER (ORDER BY b.i) AS depth
                  FROM string_to_table(regexp_replace(v_text COLLATE "C", E'"(\\\\.|[^"\\\\])*"|[^][{}"]+', '', 'g'), NULL) WITH ORDINALITY b(bracket, i)) d;
    END IF;
    IF v_depth > c_depth_max THEN
        RAISE program_limit_exceeded USING MESSAGE = format('the result has more than %s levels of nesting', c_depth_max), HINT = 'Flatten it.';
    END IF;
    RETURN CASE WHEN v_text::json::text <> 'null' THEN v_bytes END;
END
$$;
