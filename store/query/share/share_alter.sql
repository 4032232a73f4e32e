-- The call of share_alter_1.
SELECT share_alter_1($1, $2, $3, $4, $5, $6)
