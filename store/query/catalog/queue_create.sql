-- The call of queue_create_3.
SELECT queue_create_3($1, $2, $3, $4, $5, $6)
