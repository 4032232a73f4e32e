-- Each job adds rows to calls and leases, so autovacuum analyzes them often. Nearly all of that time went
-- into sorting their JSON and counting the elements of their arrays, which no plan asks about.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE calls, leases IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE calls ALTER COLUMN answer SET STATISTICS 0;
ALTER TABLE leases ALTER COLUMN partitions SET STATISTICS 0, ALTER COLUMN counted_to SET STATISTICS 0, ALTER COLUMN grants SET STATISTICS 0;
