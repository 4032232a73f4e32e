-- The call of lease_confirm_1.
SELECT * FROM lease_confirm_1($1, $2)
