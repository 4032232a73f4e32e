-- The prepared transactions, with the columns of store.Holder.
SELECT 'prepared', p.gid, 0, age(p.transaction) FROM pg_prepared_xacts p
