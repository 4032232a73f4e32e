-- Replaces lineage $1 with $2, if the owner is still $3 and the database epoch $4.
UPDATE object_store SET lineage = $2::text::jsonb
 WHERE lineage IS NOT DISTINCT FROM $1::text::jsonb AND owner = $3 AND (SELECT epoch FROM cluster) = $4 AND home = object_store_home()
RETURNING true
