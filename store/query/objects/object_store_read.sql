-- The cluster's object store, as JSON with the field names of store.ObjectStoreState. A
-- broker is live if it sent a heartbeat in the last $1 milliseconds.
SELECT json_build_object('Cluster', c.cluster_id, 'Store', s.store_id, 'Owner', s.owner, 'Location', s.location,
           'Recorded', s.confirmed, 'Restored', s.home <> object_store_home(),
           'BrokersWithout', (SELECT count(*) FROM brokers b WHERE 'object_store' <> ALL (b.functions)
                                 AND abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) * 1000 < $1::bigint))
  FROM cluster c LEFT JOIN object_store s ON true
