-- Whether this server is a primary with the system ID $1, on a timeline after $2. Every promotion
-- starts a new timeline, so a former primary that is still writable does not qualify. Takes no locks.
SELECT CASE WHEN pg_catalog.pg_is_in_recovery() THEN false ELSE
    (SELECT system_identifier FROM pg_catalog.pg_control_system()) = $1::bigint
    AND ('x' || lpad(left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8), 16, '0'))::bit(64)::bigint > $2::bigint
END
