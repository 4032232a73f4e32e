-- See schema/functions/segments_relocate_1.sql.
SELECT segments_relocate_1($1, $2, $3, $4, $5)
