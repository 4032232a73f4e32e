-- Makes sure that object $1, which was written too late, is deleted again after $2 if it
-- was closed or deleted before. Index: objects_pkey.
INSERT INTO objects AS o (id, busy_until, delete_at) VALUES ($1, clock_timestamp(), clock_timestamp() + $2::interval)
    ON CONFLICT (id) DO UPDATE SET delete_at = EXCLUDED.delete_at WHERE o.delete_at IS NOT NULL
RETURNING true
