-- Makes this database the owner of its store, now at $1, and returns the new owner id. The WAL
-- positions of closed objects may be those of another server. Index: objects_closed.
WITH positions AS (
    UPDATE objects SET closed_lsn = (SELECT object_wal_position()) WHERE delete_at IS NOT NULL
)
UPDATE object_store SET location = $1, owner = gen_random_uuid(), home = object_store_home(), lineage = '{}' RETURNING owner
