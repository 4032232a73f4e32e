-- result_counts reports whether a stored result may be shown. It must be within its queue's retention, and no seek or
-- deletion of its group may have made its job run again. It takes no whole row, because that would read the result.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION result_counts(p_queue bigint, p_partition bigint, p_group text, p_offset bigint, p_generation integer, p_stored timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN p_stored >= results_kept_from(p_queue)
       AND p_generation = (SELECT g.generation FROM job_generation(p_partition, p_group, p_offset) g);
END
$$;
