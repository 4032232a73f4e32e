-- storage_files returns the files of each table in three parts: its heap, its indexes, and its TOAST table with that table's
-- index. The counters are those of the rows in the part. A table that is missing or locked, as by VACUUM FULL, is left out.
--
-- Locks: each relation in turn, in access share mode.
CREATE FUNCTION storage_files(p_tables text[])
RETURNS TABLE ("table" text, kind text, bytes bigint, inserted bigint, deleted bigint, dead bigint, vacuumed boolean, owned boolean)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET lock_timeout = '10ms'
AS $$
DECLARE
    t       record;
    v_toast bigint;
BEGIN
    FOR t IN SELECT c.oid, c.relname::text, c.reltoastrelid, pg_has_role(c.relowner, 'USAGE') AS owned
               FROM unnest(p_tables) n CROSS JOIN LATERAL (SELECT x.* FROM pg_class x WHERE x.oid = to_regclass(n) LIMIT 1) c
    LOOP
        BEGIN
            v_toast := pg_total_relation_size(NULLIF(t.reltoastrelid, 0));
            RETURN QUERY
            SELECT t.relname, p.kind, p.bytes, pg_stat_get_tuples_inserted(p.counted), pg_stat_get_tuples_deleted(p.counted),
                   pg_stat_get_dead_tuples(p.counted), pg_stat_get_vacuum_count(p.counted) + pg_stat_get_autovacuum_count(p.counted) > 0, t.owned
              FROM (VALUES ('heap', pg_table_size(t.oid) - COALESCE(v_toast, 0), t.oid), ('indexes', pg_indexes_size(t.oid), t.oid),
                           ('toast', v_toast, t.reltoastrelid)) p(kind, bytes, counted)
             WHERE p.bytes IS NOT NULL;
        EXCEPTION WHEN lock_not_available THEN
            NULL;
        END;
    END LOOP;
END
$$;
