-- The installation's object store, if it has one, as the JSON of recordedStore. Locks: none.
SELECT json_build_object('schema', current_schema(), 'location', s.location,
           'identity', json_build_object('Cluster', c.cluster_id, 'Store', s.store_id, 'Owner', s.owner))
  FROM cluster c, object_store s WHERE s.confirmed
