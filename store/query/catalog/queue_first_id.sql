-- The call of queue_first_id_1.
SELECT queue_first_id_1($1, $2)
