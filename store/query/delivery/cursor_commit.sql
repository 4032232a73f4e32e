-- The call of offsets_commit_1.
SELECT stored, missed_reset FROM offsets_commit_1($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
