-- Counts of expired record locks.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE share_ranges IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE share_ranges
    -- The value of deliveries when a consumer last returned the records. The locks of all later
    -- deliveries have expired. Null stands for deliveries.
    ADD COLUMN acked_deliveries integer;
