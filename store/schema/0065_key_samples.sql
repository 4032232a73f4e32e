-- Brokers compare where the writers of a queue put their keys.

-- The rows are advisory, and may be deleted at any time.
CREATE TABLE key_samples (
    queue_id bigint PRIMARY KEY,
    version  bigint NOT NULL,  -- raised by each write, which names the version that it has read
    sample   bytea NOT NULL,  -- hashes of each writer's latest keys, with their partitions; see queen/internal/keycheck
    warnings jsonb NOT NULL  -- an array of {writer, problem, fix, until}
);

CREATE FUNCTION delete_key_samples() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM key_samples k WHERE k.queue_id = OLD.id;
    RETURN NULL;
END
$$;

CREATE TRIGGER delete_key_samples AFTER DELETE ON queues FOR EACH ROW EXECUTE FUNCTION delete_key_samples();
