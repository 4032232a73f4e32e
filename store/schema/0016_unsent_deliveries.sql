-- No changes yet.
SELECT 1;
