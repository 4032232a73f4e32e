-- See schema/functions/segments_merge_1.sql.
SELECT segments_merge_1($1, $2, $3, $4, $5, $6, $7, $8)
