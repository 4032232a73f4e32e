-- Deletes the rows of the deleted objects $1, unless their deletion was postponed beyond $2.
-- Index: objects_pkey.
DELETE FROM objects WHERE id = ANY (ARRAY(
    SELECT o.id FROM objects o WHERE o.id = ANY ($1) AND (o.delete_at <= $2) IS TRUE FOR UPDATE SKIP LOCKED))
