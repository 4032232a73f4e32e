-- The server's settings, as JSON with the field names of store.Health. The health_*.sql
-- files add the other fields. Each uses one system function or view that may be denied.
-- Without pg_read_all_stats, details of other roles' sessions and of standbys are null.
SELECT json_build_object(
    'Version', split_part(current_setting('server_version'), ' ', 1),
    'Restricted', NOT pg_has_role('pg_read_all_stats', 'USAGE'),
    'ConnectionsMax', current_setting('max_connections')::integer - current_setting('superuser_reserved_connections')::integer
                      - COALESCE(current_setting('reserved_connections', true)::integer, 0),
    'SyncStandbyNames', current_setting('synchronous_standby_names'))
