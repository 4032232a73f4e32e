-- Saves the progress of passes. $1 is a JSON array of store.MergeProgress with distinct keys.
-- Partitions that are being deleted are skipped. Indexes: log_partitions_pkey, log_merges_pkey.
INSERT INTO log_merges
SELECT u.* FROM json_to_recordset($1) u("Partition" bigint, "Pass" integer, "Next" bigint, "Compaction" text)
 WHERE (SELECT true FROM log_partitions p WHERE p.id = u."Partition" FOR KEY SHARE SKIP LOCKED)
 ORDER BY 1, 2
    ON CONFLICT (partition_id, pass) DO UPDATE SET next_offset = EXCLUDED.next_offset, compaction = EXCLUDED.compaction
