-- Proposes location $1 as the object store, unless a store is confirmed. Brokers with the
-- same location get the same ids, so they write the same marker.
INSERT INTO object_store AS s VALUES (true, $1, gen_random_uuid(), gen_random_uuid(), object_store_home(), false, '{}')
    ON CONFLICT (one) DO UPDATE
   SET location = EXCLUDED.location, home = EXCLUDED.home, lineage = EXCLUDED.lineage,
       store_id = CASE WHEN s.location = EXCLUDED.location THEN s.store_id ELSE EXCLUDED.store_id END
 WHERE NOT s.confirmed
RETURNING s.store_id, s.owner
