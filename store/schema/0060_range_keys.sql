-- The keys of the records in a range.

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

-- With order by key: a hash of the key of each offset from keys_from on, or 0 for a record without a key. Both
-- parts of a split range keep the whole array, so read it through range_keys_1.
ALTER TABLE share_ranges ADD COLUMN keys bigint[];
ALTER TABLE share_ranges ADD COLUMN keys_from bigint;
