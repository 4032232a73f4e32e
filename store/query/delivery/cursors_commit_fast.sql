-- The call of offsets_commit_fast_1.
SELECT offsets_commit_fast_1($1, $2, $3, $4, $5, $6, $7, $8, $9)
