-- The call of share_sweep_1.
SELECT expired, more FROM share_sweep_1($1, $2)
