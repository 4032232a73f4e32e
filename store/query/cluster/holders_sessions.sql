-- The sessions that keep vacuum from freezing, with the columns of store.Holder. Every role sees these
-- columns of all sessions. Vacuum ignores the snapshots of other vacuums.
SELECT h.kind, COALESCE(a.application_name, ''), a.pid, age(h.id)
  FROM pg_stat_activity a, LATERAL (VALUES ('transaction', a.backend_xid), ('snapshot', a.backend_xmin)) h(kind, id)
 WHERE h.id IS NOT NULL AND a.datid IS NOT NULL AND a.usesysid IS NOT NULL AND a.pid <> pg_backend_pid()
   AND a.pid NOT IN (SELECT v.pid FROM pg_stat_progress_vacuum v)
