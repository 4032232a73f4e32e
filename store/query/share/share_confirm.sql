-- The call of share_confirm_1.
SELECT share_confirm_1($1, $2, $3, $4, $5, $6, $7)
