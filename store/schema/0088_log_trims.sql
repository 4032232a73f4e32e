-- Finished jobs are deleted behind unfinished ones. See segments_trim.

-- A row is written when the records at the offsets in removed are deleted. It lasts as long as one of their ids. The
-- highest row of a partition lasts until the log start has passed it too.
CREATE TABLE log_trims (
    partition_id bigint NOT NULL,
    next_offset bigint NOT NULL,  -- the segments ended below it
    trimmed_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    removed int8multirange NOT NULL,
    groups text[] NOT NULL,  -- any other group had finished none of the offsets
    unfinished int8multirange[] NOT NULL,  -- for each of groups
    skipped int8multirange[] NOT NULL,  -- for each of groups
    PRIMARY KEY (partition_id, next_offset, trimmed_at)
);

-- A trigger does this for brokers of every version.
CREATE FUNCTION delete_old_trims() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM log_trims t WHERE t.partition_id = OLD.id AND t.next_offset <= COALESCE(LEAST(NEW.start_offset, NEW.txns_start), 9223372036854775807);
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_old_trims AFTER DELETE OR UPDATE OF start_offset, txns_start ON log_partitions
    FOR EACH ROW EXECUTE FUNCTION delete_old_trims();
