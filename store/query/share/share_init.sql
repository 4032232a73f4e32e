-- The call of share_init_1.
SELECT share_init_1($1, $2, $3, $4)
