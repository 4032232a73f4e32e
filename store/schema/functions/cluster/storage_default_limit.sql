-- storage_default_limit returns the limit that a broker without --max-storage declares. That is 0 while a broker with the flag runs,
-- because a stated limit, or none, overrides the default. Such a broker passes p_stated, and always gets 0.
--
-- The default is p_min_bytes, or twice the size of p_tables if that is more. It is chosen when it begins to apply, and then stored.
-- So neither an upgrade nor removing the flag refuses a write at once, and a restart never raises the limit.
--
-- Locks: the row of storage_default, only to change it; those of storage_files. Indexes: storage_default_pkey, brokers_pkey.
CREATE FUNCTION storage_default_limit(p_instance uuid, p_stated boolean, p_dead_ms bigint, p_min_bytes bigint, p_tables text[]) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    d       storage_default;
    v_files record;
BEGIN
    SELECT x.* INTO d FROM storage_default x WHERE x.one;
    -- As in storage_limit_declare, a slow heartbeat must not change the limit.
    IF d.overridden_by = p_instance OR EXISTS (
        SELECT FROM current_brokers b
         WHERE b.instance = d.overridden_by
           AND abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) * 1000 < p_dead_ms * CASE WHEN p_stated THEN 1 ELSE 6 END
    ) THEN
        RETURN 0;
    ELSIF p_stated THEN
        INSERT INTO storage_default (overridden_by) VALUES (p_instance) ON CONFLICT (one) DO UPDATE SET max_bytes = NULL, overridden_by = p_instance;
        RETURN 0;
    ELSIF d.max_bytes IS NOT NULL THEN
        RETURN d.max_bytes;
    END IF;
    SELECT GREATEST(p_min_bytes, 2 * sum(f.bytes)) AS max_bytes, count(DISTINCT f."table") AS tables INTO v_files FROM storage_files(p_tables) f;
    IF v_files.tables < (SELECT count(to_regclass(t)) FROM unnest(p_tables) t) THEN
        RETURN 0;  -- a table is locked, so the size is unknown
    END IF;
    INSERT INTO storage_default AS x (max_bytes) VALUES (v_files.max_bytes)
        ON CONFLICT (one) DO UPDATE SET max_bytes = COALESCE(x.max_bytes, EXCLUDED.max_bytes), overridden_by = NULL
     WHERE x.overridden_by IS NOT DISTINCT FROM d.overridden_by
    RETURNING x.max_bytes INTO d.max_bytes;
    RETURN COALESCE(d.max_bytes, 0);
END
$$;
