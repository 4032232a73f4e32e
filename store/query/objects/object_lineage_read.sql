-- The state that package lineage needs, in the order of lineageRow.
SELECT s.lineage::text, s.owner, c.epoch, clock_timestamp() FROM object_store s, cluster c
