-- The call of standby_wait_1 on its own.
SELECT standby_wait_1()
