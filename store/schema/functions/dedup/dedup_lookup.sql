-- dedup_lookup looks ids up in dedup_index and replayed_ids, and returns those that count at p_now or are held by an
-- open transaction. i is the position in the arrays, from 1. The other columns are as in dedup_original.
-- Each entry is confirmed in log_txns, under the rules of append_duplicates. It is one statement,
-- because the partitions of the originals are not locked. With p_partition, it looks only for that partition's replays.
--
-- Locks: none. Indexes: replayed_ids_hash, the primary keys, and those of record_holder.
CREATE FUNCTION dedup_lookup(p_queues bigint[], p_hashes uuid[], p_now timestamptz, p_partition bigint DEFAULT NULL)
RETURNS TABLE (i integer, partition_id bigint, record_offset bigint, id_hi bigint, id_lo bigint, holder bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY
    SELECT DISTINCT ON (o.i) o.i, g.partition_id, o.off, CASE WHEN o.off >= p.start_offset THEN t.id_hi ELSE 0 END,
           CASE WHEN o.off >= p.start_offset THEN t.id_lo + o.k - 1 ELSE 0 END, h.holder
      FROM (SELECT x.partition_id, array_agg(u.i::integer ORDER BY x.record_offset) AS positions, array_agg(x.record_offset ORDER BY x.record_offset) AS offsets
              FROM unnest(p_queues, p_hashes) WITH ORDINALITY u(queue, hash, i)
             CROSS JOIN LATERAL (SELECT y.partition_id, y.record_offset FROM dedup_index y WHERE p_partition IS NULL AND y.queue_id = u.queue AND y.hash = u.hash
                                  UNION ALL
                                 SELECT y.partition_id, y.record_offset FROM replayed_ids y
                                  WHERE y.hash = u.hash AND COALESCE(y.partition_id = p_partition,
                                                                     (SELECT true FROM dedup_index z WHERE z.queue_id = u.queue AND z.hash = u.hash))
                                 OFFSET 0) x
             GROUP BY x.partition_id) g
     CROSS JOIN LATERAL (SELECT y.queue_id, y.start_offset FROM log_partitions y WHERE y.id = g.partition_id LIMIT 1) p
     CROSS JOIN LATERAL (SELECT y.dedup_queue_wide, y.dedup_window_seconds, y.dedup_max_ids, y.dedup_until_completed,
                                CASE WHEN y.dedup_until_completed THEN messages_finished(g.partition_id, g.offsets, p.start_offset) END AS finished
                           FROM queues y WHERE y.id = p.queue_id LIMIT 1) q
     CROSS JOIN LATERAL (SELECT y.end_offset, y.open_from, y.last_abort FROM log_txns y WHERE y.partition_id = g.partition_id
                          ORDER BY y.end_offset DESC LIMIT 1) n
     CROSS JOIN LATERAL ranges_rows(g.partition_id, g.offsets, g.offsets) t
     CROSS JOIN LATERAL (SELECT u.n, g.positions[u.n] AS i, g.offsets[u.n] AS off, (g.offsets[u.n] - t.base_offset + 1)::integer AS k
                           FROM generate_series(t.first_range, t.last_range) u(n) OFFSET 0) o
     CROSS JOIN LATERAL (SELECT CASE WHEN o.off >= n.open_from OR o.off < n.last_abort
                                     THEN record_holder(g.partition_id, o.off, n.open_from) END AS holder OFFSET 0) h
     WHERE p.queue_id = p_queues[o.i] AND (q.dedup_queue_wide OR p_partition IS NOT NULL)
       AND q.dedup_window_seconds > 0 AND t.hashes[o.k] = p_hashes[o.i] AND n.end_offset - o.off < q.dedup_max_ids
       AND t.created_at >= p_now - make_interval(secs => q.dedup_window_seconds)
       AND (t.ttls IS NULL OR t.ttls[o.k] = 0 OR t.created_at > p_now - t.ttls[o.k] * interval '1 millisecond')
       AND CASE WHEN h.holder IS NOT NULL THEN h.holder >= 0
                WHEN q.dedup_until_completed THEN NOT q.finished[o.n]
                ELSE true END
     ORDER BY o.i, h.holder IS NOT NULL, o.off, g.partition_id;
END
$$;
