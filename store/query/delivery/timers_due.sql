-- The next $2 timers to fire, with the milliseconds that each has to wait, and the payloads of
-- those that are due. They belong to the queues $3 if $4 is true, and otherwise to all others.
-- Unless null, these bound the due time: after $1 ms ago, after $5, and up to $6 ms from now.
-- Index: timers_due.
SELECT t.queue, t.timer_key, t.partition, t.txn, CASE WHEN t.due_at <= statement_timestamp() THEN t.payload END,
       t.id_hi, t.id_lo, t.attempts, ceil(extract(epoch FROM t.due_at - statement_timestamp()) * 1000)::bigint, t.due_at
  FROM timers t
 WHERE t.due_at > GREATEST(statement_timestamp() - $1::bigint * interval '1 millisecond', $5::timestamptz, '-infinity')
   AND t.due_at <= COALESCE(statement_timestamp() + $6::bigint * interval '1 millisecond', 'infinity')
   AND (t.queue = ANY ($3::text[])) = $4::boolean
 ORDER BY t.due_at LIMIT $2
