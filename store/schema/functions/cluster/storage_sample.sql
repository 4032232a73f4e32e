-- storage_sample estimates the live rows of a table from about p_pages of its pages. It returns the table's totals, with a
-- null queue, and those of its 100 largest queues. The key-value store counts as the queue ''.
--
-- The sample is the same while the table is, so repeating it changes no decision. It reads no TOAST table, because pg_column_size
-- finds a value's size in its pointer. As in PostgreSQL, a row's largest values are taken to be there, until 2,000 bytes or less are left.
--
-- Locks: the table, queues and log_partitions, in access share mode. Indexes: log_partitions_pkey, queues_pkey.
CREATE FUNCTION storage_sample(p_table regclass, p_pages integer)
RETURNS TABLE (queue text, rows bigint, heap_bytes bigint, toast_bytes bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
SET lock_timeout = '10ms'
AS $$
DECLARE
    c_by_id CONSTANT text := '(SELECT q.name FROM queues q WHERE q.id = %s AND q.deleted_at IS NULL)';
    v_share float8 := LEAST(1, p_pages::float8 * current_setting('block_size')::integer / GREATEST(pg_relation_size(p_table), 1));
    v_sizes text[];
    v_key   text;
BEGIN
    SELECT array_agg(format('COALESCE(pg_column_size(t.%I), 0)::bigint', a.attname)),
           max(a.attname) FILTER (WHERE a.attname IN ('queue', 'queue_id', 'partition_id'))
      INTO v_sizes, v_key
      FROM pg_attribute a WHERE a.attrelid = p_table AND a.attnum > 0 AND NOT a.attisdropped;
    RETURN QUERY EXECUTE format($f$
        WITH keyed AS (
            SELECT key, count(*) AS n, sum(32 + inline) AS heap, sum(size - inline) AS toast
              FROM (SELECT key, size, CASE WHEN size <= 2000 THEN size
                                           WHEN size - largest <= 2000 THEN size - largest
                                           ELSE (SELECT max(v.upto) FROM (SELECT sum(s) OVER (ORDER BY s ROWS UNBOUNDED PRECEDING) AS upto FROM unnest(sizes) s) v
                                                  WHERE v.upto <= 2000)::bigint END AS inline
                      FROM (SELECT %1$s AS key, %2$s AS size, GREATEST(%5$s) AS largest, ARRAY[%5$s] AS sizes
                              FROM %3$s t TABLESAMPLE SYSTEM (100 * $1) REPEATABLE (0) OFFSET 0) r OFFSET 0) r
             GROUP BY key
        )
        SELECT name, COALESCE(sum(n) / $1, 0)::bigint, COALESCE(sum(heap) / $1, 0)::bigint, COALESCE(sum(toast) / $1, 0)::bigint
          FROM (SELECT %4$s::text AS name, n, heap, toast FROM keyed k OFFSET 0) named
         GROUP BY ROLLUP (name) HAVING name IS NOT NULL OR GROUPING(name) = 1
         ORDER BY GROUPING(name) DESC, sum(heap) + sum(toast) DESC LIMIT 101$f$,
        COALESCE('t.' || v_key, 'true'), array_to_string(v_sizes, ' + '), p_table,
        CASE WHEN v_key = 'queue' THEN 'k.key'
             WHEN v_key = 'queue_id' THEN format(c_by_id, 'k.key')
             WHEN v_key = 'partition_id' THEN format(c_by_id, '(SELECT p.queue_id FROM log_partitions p WHERE p.id = k.key)')
             WHEN p_table = 'kv'::regclass THEN $f$''$f$
             ELSE 'NULL' END,
        array_to_string(v_sizes, ', '))
    USING v_share;
END
$$;
