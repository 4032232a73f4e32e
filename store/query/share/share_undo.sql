-- The call of share_undo_1.
SELECT share_undo_1($1, $2, $3, $4, $5, $6)
