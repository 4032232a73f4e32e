-- feed_read returns one row with the partitions of a queue that were written after the position
-- p_from, in the order of their first entries, and the position after them. It reads p_limit
-- entries and the rest of the last one's transaction. more says that it reached that limit.
--
-- Transactions commit out of order. A position is therefore a snapshot, and the transactions that
-- were running in it are read again. A null p_from reads nothing, and returns the current position.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Index: log_txns_feed.
CREATE FUNCTION feed_read(p_queue bigint, p_from pg_snapshot, p_limit integer)
RETURNS TABLE (partitions bigint[], feed_position pg_snapshot, more boolean)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE(e.partitions, '{}'),
           CASE WHEN e.more THEN format('%s:%s:%s', LEAST(pg_snapshot_xmin(pg_current_snapshot())::text::bigint, e.next), e.next, (
                         SELECT string_agg(x::text, ',' ORDER BY x) FROM pg_snapshot_xip(pg_current_snapshot()) x
                          WHERE x::text::bigint < e.next))::pg_snapshot
                ELSE pg_current_snapshot() END,
           e.more
      FROM (SELECT array_agg(w.partition_id ORDER BY w.first) AS partitions, max(w.last) + 1 AS next, COALESCE(sum(w.later), 0) >= p_limit AS more
              FROM (SELECT t.partition_id, min(t.xact) AS first, max(t.xact) AS last, sum(t.later) AS later
                      FROM (SELECT x.partition_id, x.xact, 0 AS later
                              FROM pg_snapshot_xip(p_from) r
                             CROSS JOIN LATERAL (SELECT y.partition_id, y.xact FROM log_txns y
                                                  WHERE y.queue_id = p_queue AND y.xact = r::text::bigint OFFSET 0) x
                             UNION ALL
                            -- A restored dump can have entries above the newest transaction id.
                            (SELECT x.partition_id, x.xact, 1 FROM log_txns x
                              WHERE x.queue_id = p_queue AND x.xact >= pg_snapshot_xmax(p_from)::text::bigint
                                AND x.xact < pg_snapshot_xmax(pg_current_snapshot())::text::bigint
                              ORDER BY x.xact FETCH FIRST (p_limit) ROWS WITH TIES)) t
                     GROUP BY t.partition_id) w) e
$$;
