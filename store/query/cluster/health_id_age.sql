-- The age of the oldest unfrozen transaction id. See health.sql.
SELECT json_build_object('TransactionIDAge', max(age(d.datfrozenxid))) FROM pg_database d
