-- The number of open transactions, the age of the oldest, and the ids of up to $1 that
-- have timed out. Index: transactional_ids_open.
SELECT count(*), GREATEST(extract(epoch FROM statement_timestamp() - min(t.started_at)), 0)::float8,
       (array_agg(t.id) FILTER (WHERE t.started_at + t.timeout_ms * interval '1 millisecond' <= statement_timestamp()))[:$1::integer]
  FROM transactional_ids t WHERE t.state = 'Ongoing'
