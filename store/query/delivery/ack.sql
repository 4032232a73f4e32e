-- The call of ack_2.
SELECT ack_2($1, $2, $3)
