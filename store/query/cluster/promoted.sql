-- The timeline of this server if it is a primary with the system ID $1 on a timeline after $2, and
-- otherwise 0. Every promotion starts a new timeline, so a former primary that is still writable
-- does not qualify. Takes no locks.
SELECT COALESCE(max(timeline), 0) FROM (
    SELECT CASE WHEN NOT pg_catalog.pg_is_in_recovery() THEN
        ('x' || lpad(left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8), 16, '0'))::bit(64)::bigint
    END AS timeline
    FROM pg_catalog.pg_control_system() WHERE system_identifier = $1::bigint
) server WHERE timeline > $2::bigint
