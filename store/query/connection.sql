-- Session settings, server checks, the database epoch and the synchronous standby.

-- name: settings_apply
-- Gives the settings named in @names the values in @values, for the rest of the session.
SELECT pg_catalog.set_config(s.name, s.value, false)
  FROM ROWS FROM (pg_catalog.unnest(@names::text[]), pg_catalog.unnest(@values::text[])) s(name, value)

-- name: connection_limit
-- Of the connection limits of the server, this role and this database, the one with the
-- fewest connections left: its scope, its value and the connections in use. Superusers are
-- exempt from the last two. Without pg_read_all_stats, other roles' backend_type is null.
SELECT l.scope, l.most, l.used::integer
  FROM pg_roles r, pg_database d,
       LATERAL (SELECT count(*) AS of_server,
                       count(*) FILTER (WHERE a.usesysid = r.oid) AS of_role,
                       count(*) FILTER (WHERE a.datid = d.oid) AS of_database
                  FROM pg_stat_activity a
                 WHERE COALESCE(a.backend_type = 'client backend', a.datid IS NOT NULL AND a.usesysid IS NOT NULL)) n,
       LATERAL (VALUES ('server', current_setting('max_connections')::integer - current_setting('superuser_reserved_connections')::integer
                                  - COALESCE(current_setting('reserved_connections', true)::integer, 0), n.of_server),
                       ('role', r.rolconnlimit, n.of_role),
                       ('database', d.datconnlimit, n.of_database)) l(scope, most, used)
 WHERE r.rolname = session_user AND d.datname = current_database()
   AND (l.scope = 'server' OR l.most >= 0 AND NOT r.rolsuper)
 ORDER BY l.most - l.used
 LIMIT 1

-- name: epoch_observe
-- The call of epoch_observe.
SELECT cluster_id, system_id, timeline, epoch FROM epoch_observe(@floor)

-- name: server_check
-- The server's version, durability settings and encoding, and this session's values of the settings named in @settings. It also turns
-- off two timeouts that would close the connection, on the PostgreSQL versions that have them. Amazon Aurora does not let
-- users set full_page_writes, because its storage replaces them.
SELECT current_setting('server_version_num')::integer,
       current_setting('fsync'),
       CASE WHEN EXISTS (SELECT FROM pg_proc WHERE proname = 'aurora_version') THEN 'on' ELSE current_setting('full_page_writes') END,
       current_setting('server_encoding'),
       ARRAY(SELECT current_setting(n) FROM unnest(@settings::text[]) WITH ORDINALITY s(n, i) ORDER BY i),
       CASE WHEN current_setting('idle_session_timeout', true) <> '0' THEN set_config('idle_session_timeout', '0', false) END,
       CASE WHEN current_setting('transaction_timeout', true) <> '0' THEN set_config('transaction_timeout', '0', false) END

-- name: required_functions
-- Fails if the role may not call a system function that writes and pops need. It calls neither, so it
-- uses no transaction ID and works on a standby.
SELECT pg_current_xact_id(), pg_current_snapshot() LIMIT 0

-- name: promoted
-- The timeline of this server if it is a primary with the system ID @system_id on a timeline after @timeline, and
-- otherwise 0. Every promotion starts a new timeline, so a former primary that is still writable
-- does not qualify. Takes no locks.
SELECT COALESCE(max(timeline), 0) FROM (
    SELECT CASE WHEN NOT pg_catalog.pg_is_in_recovery() THEN
        ('x' || lpad(left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8), 16, '0'))::bit(64)::bigint
    END AS timeline
    FROM pg_catalog.pg_control_system() WHERE system_identifier = @system_id::bigint
) server WHERE timeline > @timeline::bigint

-- name: replicated
-- A write followed by standby_wait. Counting the result runs the write to its
-- end first, and the filter is evaluated once, even if the result is empty.
WITH result AS MATERIALIZED (
SELECT 'placeholder for the write'
)
SELECT * FROM result WHERE (SELECT standby_wait() FROM result HAVING count(*) >= 0)

-- name: standby_wait
-- The call of standby_wait on its own.
SELECT standby_wait()

-- name: unreplicated
-- A write that does not wait for the standby. The filter is evaluated once, even if the result is empty.
WITH result AS MATERIALIZED (
SELECT 'placeholder for the write'
)
SELECT * FROM result WHERE (SELECT set_config('synchronous_commit', 'local', true) = 'local')

-- name: database_clock
-- The server's time, the count of broker registrations, and whether a process outside @known sent a heartbeat in the last
-- @dead_ms milliseconds. Takes no locks.
SELECT clock_timestamp() AS now, c.registrations,
       EXISTS (SELECT FROM current_brokers b
                WHERE b.instance <> ALL (@known::uuid[]) AND abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) * 1000 < @dead_ms::bigint) AS joined
  FROM cluster c

-- name: stuck_sessions_end
-- Ends the sessions that hold locks in this schema while they wait for a frozen or unreachable broker, and returns their
-- process ids. Their transactions are rolled back. A reader counts too: its snapshot holds back vacuum and concurrent index
-- builds in the whole database. No timeout of PostgreSQL covers both of these waits: to send a result, and for the Sync
-- message after a statement.
--
-- A broker has given up on a statement that began @age_ms ago, unless it only reads id hashes; see DB.long. Such a read is ended
-- if a broker has also fallen silent for @dead_ms meanwhile. A backup has another application_name, and a migration
-- holds the lock of the statement migration_lock. Takes no locks.
WITH waiting AS MATERIALIZED (
    SELECT a.pid, a.backend_xid IS NOT NULL AS writes, a.query_start FROM pg_stat_activity a
     WHERE a.datname = current_database() AND a.usename = session_user AND a.application_name LIKE 'queen/%'
       AND a.state = 'active' AND a.wait_event IN ('ClientRead', 'ClientWrite')
       AND a.query_start < statement_timestamp() - @age_ms::bigint * interval '1 millisecond'
), stuck AS MATERIALIZED (
    SELECT w.pid
      FROM waiting w,
           LATERAL (SELECT bool_or(c.relnamespace = (SELECT x.relnamespace FROM pg_class x WHERE x.oid = 'brokers'::regclass)) AS ours,
                           bool_or(l.locktype = 'advisory' AND (l.classid::bigint << 32 | l.objid::bigint) = 7165797901) AS migrates,
                           bool_and(c.relname IN ('log_txns', 'log_run_blocks')) FILTER (WHERE c.relkind = 'r') AS only_hashes
                      FROM pg_locks l LEFT JOIN pg_class c ON c.oid = l.relation WHERE l.pid = w.pid) held
     WHERE held.ours AND NOT held.migrates
       AND (w.writes OR held.only_hashes IS NOT TRUE
            OR EXISTS (SELECT FROM current_brokers b
                        WHERE b.heartbeat_at + @dead_ms::bigint * interval '1 millisecond' BETWEEN w.query_start AND statement_timestamp()))
)
SELECT ARRAY(SELECT pid FROM stuck WHERE pg_terminate_backend(pid))
