-- Records the store at $1, whose marker has store id $2 and owner $3, unless a store is
-- confirmed. A database that did not propose this store must adopt it before it may write.
INSERT INTO object_store AS s VALUES (true, $1, $2, $3, '', true)
    ON CONFLICT (one) DO UPDATE
   SET location = $1, store_id = $2, owner = $3, confirmed = true, home = CASE WHEN s.store_id = $2 THEN s.home ELSE '' END
 WHERE NOT s.confirmed
RETURNING true
