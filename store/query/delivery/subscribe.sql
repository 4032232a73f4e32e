-- The call of subscribe_3.
SELECT subscribe_3($1, $2, $3, $4, $5, $6, $7)
