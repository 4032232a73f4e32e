-- The size of the database. See health.sql.
SELECT json_build_object('SizeBytes', pg_database_size(current_database()))
