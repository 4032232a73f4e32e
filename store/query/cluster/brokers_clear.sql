-- Removes all registrations and group members from a restored copy that no broker uses yet,
-- and its right to write to the object store. An older schema lacks some of the tables.
DO $$
BEGIN
    IF to_regclass('brokers') IS NOT NULL THEN -- the first migration may have been interrupted
        DELETE FROM brokers;
    IF to_regclass('group_records') IS NOT NULL THEN
        DELETE FROM group_records;
    END IF;
    END IF;
    IF to_regclass('object_store') IS NOT NULL THEN
        UPDATE object_store SET home = '';
    END IF;
END
$$
