-- The call of txn_add_1.
SELECT txn_add_1($1, $2, $3, $4, $5, $6, $7, $8)
