-- Returns the positions (from 1) in $7 of the hashes that an append to queue $1 would report as
-- duplicates under a window of $2 seconds, and whether the queue grew within that window.
--
-- Search i covers $7[$5[i] : $6[i]], in partition $3[i] above offset $4[i]. $8 to $11 are the
-- p_uid arrays of append_3, and $12 is its p_as_of.
--
-- Locks: none. Indexes: queues_pkey, log_partitions_pkey, log_txns_pkey and those of probe_1.
SELECT ARRAY(
        SELECT s.first + h.i - 1
          FROM unnest($3::bigint[], $4::bigint[], $5::integer[], $6::integer[]) WITH ORDINALITY s(id, verified, first, last, n)
         CROSS JOIN LATERAL (SELECT x.end_offset + 1 AS next FROM log_txns x WHERE x.partition_id = s.id
                              ORDER BY x.end_offset DESC LIMIT 1) t
         CROSS JOIN LATERAL (SELECT GREATEST(x.txns_start, t.next - q.dedup_max_ids) AS lowest
                               FROM log_partitions x WHERE x.id = s.id LIMIT 1) p
         CROSS JOIN LATERAL probe_1(s.id,
                   GREATEST(p.lowest - 1, CASE WHEN extract(epoch FROM w.now) * 1000000 >= $12::bigint THEN s.verified END),
                   t.next, w.now, w.since, ($7::uuid[])[s.first : s.last], s.n::integer, $8, $9, $10, $11) h
         WHERE h.off >= p.lowest AND h.off < t.next),
       COALESCE(q.grown_at >= w.since, false)
  FROM queues q,
       (SELECT statement_timestamp() AS now, statement_timestamp() - make_interval(secs => $2::integer) AS since) w
 WHERE q.id = $1
