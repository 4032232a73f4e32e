-- The totals of the outbox, as JSON with the field names of store.OutboxBacklog. It reads every row.
SELECT json_build_object(
    'Pending', count(*),
    'OldestAge', (GREATEST(extract(epoch FROM clock_timestamp() - min(pushed_at)), 0) * 1e9)::bigint,
    'Failed', (SELECT count(*) FROM outbox_rejected))
  FROM outbox_pending
