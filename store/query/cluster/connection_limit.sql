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
