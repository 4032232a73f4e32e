-- The call of offsets_expire_2.
SELECT offsets_expire_2($1, $2, $3, $4, $5, $6, $7)
