-- The call of group_records_write_1.
SELECT group_records_write_1($1, $2, $3, $4, $5, $6, $7, $8)
