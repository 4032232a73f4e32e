-- For each partition $1, the end of the run of offsets from $2 on that hold one message each. It
-- covers at most $4 segments that end below $3, and stops at one that has lost records or has
-- transactional batches (header version 2, or flag 1 of version 3). Index: log_segments_pkey.
SELECT COALESCE(r.first_gap, r.last_end + 1, u.first)
  FROM unnest($1::bigint[], $2::bigint[], $3::bigint[]) WITH ORDINALITY u(id, first, below, i)
 CROSS JOIN LATERAL (
       SELECT min(s.expected) FILTER (WHERE s.base_offset > s.expected OR NOT s.plain) AS first_gap, max(s.end_offset) AS last_end
         FROM (SELECT x.base_offset, x.end_offset,
                      COALESCE(lag(x.end_offset) OVER (ORDER BY x.end_offset) + 1, u.first) AS expected,
                      x.records = x.end_offset - x.base_offset + 1
                      AND CASE get_byte(x.header, 0) WHEN 1 THEN true WHEN 3 THEN get_byte(x.header, 6) & 1 = 0 ELSE false END AS plain
                 FROM log_segments x
                WHERE x.partition_id = u.id AND x.end_offset >= u.first AND x.end_offset < u.below
                ORDER BY x.end_offset LIMIT $4) s) r
 ORDER BY u.i
