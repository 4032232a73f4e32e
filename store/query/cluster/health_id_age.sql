-- The ages of the oldest unfrozen transaction id and multixact id. See health.sql.
SELECT json_build_object('TransactionIDAge', max(age(d.datfrozenxid)), 'MultiXactAge', max(mxid_age(d.datminmxid))) FROM pg_database d
