-- See schema/functions/objects_close_1.sql.
SELECT objects_close_1($1, $2)
