-- Tries to take the database-wide migration lock. The number differs from tern's own
-- lock, which is therefore never contended.
SELECT pg_try_advisory_lock(7165797901)
