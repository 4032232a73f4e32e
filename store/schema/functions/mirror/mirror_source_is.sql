-- mirror_source_is reports whether a mirror copies the given topic. A source that is upgraded to
-- Kafka 2.8 gains topic ids, so a mirror without one matches any.
--
-- Locks: none.
CREATE FUNCTION mirror_source_is(p_mirror mirrors, p_cluster text, p_topic text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN p_mirror.source_cluster = p_cluster AND p_mirror.source_topic IN ('', p_topic);
END
$$;
