-- Patroni runs this once, when it creates the cluster.
CREATE ROLE queen LOGIN PASSWORD '${DATABASE_PASSWORD}';
CREATE DATABASE queen OWNER queen;
-- Lets brokers see the standbys, for metrics, queen doctor and the deletion of objects.
GRANT pg_read_all_stats TO queen;
