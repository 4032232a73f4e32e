-- The call of txns_purge_2.
SELECT deleted, more FROM txns_purge_2($1, $2, $3, $4, $5)
