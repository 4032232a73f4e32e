-- Records that the objects $1 hold bytes that nothing refers to. Index: objects_pkey.
UPDATE objects SET dirty_at = clock_timestamp() WHERE id = ANY (ARRAY(
    SELECT o.id FROM objects o WHERE o.id = ANY ($1) AND o.dirty_at IS NULL FOR NO KEY UPDATE SKIP LOCKED))
