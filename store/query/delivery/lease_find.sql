-- The group and partitions of lease $1. Index: leases_pkey.
SELECT group_name, partitions FROM leases WHERE id = $1
