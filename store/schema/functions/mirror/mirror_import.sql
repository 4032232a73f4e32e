-- mirror_import extends partitions of mirrored topics with segments at given offsets.
--
-- A partition is written only if it ends at p_from, so a retry or a second mirror stores nothing
-- twice. There is one result per partition, with its state after the call and a status: 0 stored,
-- 1 it ends elsewhere, 2 promoted, 3 not a mirror, 4 a mirror of another topic, 5 another writer
-- has appended to it, 6 the first segment overlaps a stored one, 7 the ids were read under other
-- dedup options.
--
-- A segment's created_at is its newest record time, so that retention goes by the records' age.
-- The rows of log_txns are dated now. Each range of ids gets one, and so do the offsets between and
-- after them, because the dedup cache relies on those rows having no gaps. Their id_hi is 0, which
-- tells them from another writer's. A row with ids has an id_lo of 1, so that a duplicate's message
-- id is not nil, and the broker reads it from the segment. All records are stored, whatever their ids.
--
-- Locks: partitions in ascending id, in a statement of their own; then dedup_index in key order.
-- Indexes: the primary keys.
CREATE FUNCTION mirror_import(
    p_epoch        integer,
    -- One element per partition, ascending and distinct:
    p_partition    bigint[],
    p_cluster      text[],
    p_topic        text[],
    p_from         bigint[],
    p_next         bigint[],   -- the next offset afterwards
    p_start        bigint[],
    p_source_epoch integer[],
    p_segments     integer[],  -- the number of segments
    p_source       text[],     -- the assumed dedup source; '' if it does not matter
    p_window       integer[],  -- the assumed dedup window
    -- One element per range of ids, ascending:
    p_ids_item     integer[],  -- its partition's position, from 1
    p_ids_base     bigint[],
    p_ids_at       integer[],  -- range i has the elements after p_ids_at[i], up to p_ids_at[i + 1]
    p_hashes       uuid[],     -- one per offset
    p_ttls         bigint[],   -- one per hash, 0 for none; or empty
    -- One element per segment:
    p_base         bigint[],
    p_end          bigint[],
    p_max_ts       bigint[],
    p_created      bigint[],   -- Unix milliseconds, or -1 for the time of the segment before
    p_records      integer[],
    p_size         integer[],
    p_bytes        integer[],  -- in p_data
    p_header       bytea[],
    p_data         bytea
) RETURNS TABLE (status smallint, log_start bigint, next_offset bigint, source_epoch integer)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    c_stored       CONSTANT smallint := 0;
    c_moved        CONSTANT smallint := 1;
    c_promoted     CONSTANT smallint := 2;
    c_not_mirror   CONSTANT smallint := 3;
    c_other_source CONSTANT smallint := 4;
    c_written      CONSTANT smallint := 5;
    c_overlaps     CONSTANT smallint := 6;
    c_changed      CONSTANT smallint := 7;

    v_now     timestamptz;
    v_segment integer := 0;  -- segments and bytes of the earlier partitions
    v_at      integer := 0;
    v_created timestamptz;
    v_max_ts  bigint;
    v_total   bigint;
    v_range   integer := 1;  -- the next range of ids
    v_indexed integer[];     -- the ranges that belong in dedup_index, and their queues and times
    v_queues  bigint[];
    v_times   timestamptz[];
    v_hashes  uuid[];
    k         record;
BEGIN
    PERFORM FROM log_partitions p WHERE p.id = ANY (p_partition) ORDER BY p.id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    FOR k IN
        SELECT u.i::integer AS i, u.id, p.queue_id, p.start_offset, q.*, m.mirror, t.*, g.*, COALESCE(e.source_epoch, -1) AS source_epoch
          FROM unnest(p_partition) WITH ORDINALITY u(id, i)
          LEFT JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p ON true
          LEFT JOIN LATERAL (SELECT x.mirrored, x.deleted_at, x.dedup_source, x.dedup_window_seconds, x.dedup_queue_wide
                               FROM queues x WHERE x.id = p.queue_id LIMIT 1) q ON q.deleted_at IS NULL
          LEFT JOIN LATERAL (SELECT x AS mirror FROM mirrors x WHERE x.queue_id = p.queue_id LIMIT 1) m ON true
          LEFT JOIN LATERAL (SELECT x.source_epoch FROM mirror_partitions x WHERE x.partition_id = u.id LIMIT 1) e ON true
          LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.max_timestamp, x.total_size, x.id_hi FROM log_txns x
                              WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
          LEFT JOIN LATERAL (SELECT x.end_offset AS segment_end, x.created_at AS segment_created FROM log_segments x
                              WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) g ON true
         ORDER BY u.i
    LOOP
        log_start := COALESCE(k.start_offset, 0);
        next_offset := COALESCE(k.end_offset + 1, 0);
        source_epoch := k.source_epoch;
        status := CASE WHEN k.mirrored IS NULL OR (k.mirror).queue_id IS NULL THEN c_not_mirror
                       WHEN NOT mirror_source_is(k.mirror, p_cluster[k.i], p_topic[k.i]) THEN c_other_source
                       WHEN NOT k.mirrored THEN c_promoted
                       WHEN k.id_hi <> 0 THEN c_written
                       WHEN next_offset <> p_from[k.i] THEN c_moved
                       WHEN p_segments[k.i] > 0 AND p_base[v_segment + 1] <= k.segment_end THEN c_overlaps
                       WHEN p_source[k.i] NOT IN ('', k.dedup_source)
                            OR p_source[k.i] NOT IN ('', 'none') AND p_window[k.i] <> k.dedup_window_seconds THEN c_changed
                       ELSE c_stored END;
        v_created := k.segment_created;
        v_max_ts := COALESCE(k.max_timestamp, -1);
        v_total := COALESCE(k.total_size, 0);
        FOR s IN v_segment + 1 .. v_segment + p_segments[k.i] LOOP
            IF status = c_stored THEN
                v_created := COALESCE(GREATEST(v_created, CASE WHEN p_created[s] >= 0 THEN LEAST(v_now, to_timestamp(p_created[s] / 1000.0)) END), v_now);
                v_max_ts := GREATEST(v_max_ts, p_max_ts[s]);
                v_total := v_total + p_size[s];
                INSERT INTO log_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                                          leader_epoch, records, size, header, data)
                VALUES (k.id, p_end[s], p_base[s], v_created, v_max_ts, v_total,
                        p_epoch, p_records[s], p_size[s], p_header[s], substr(p_data, v_at + 1, p_bytes[s]));
            END IF;
            v_at := v_at + p_bytes[s];
        END LOOP;
        v_segment := v_segment + p_segments[k.i];
        v_created := GREATEST(v_now, k.created_at);
        WHILE p_ids_item[v_range] = k.i LOOP
            IF status = c_stored THEN
                IF p_ids_base[v_range] > next_offset THEN
                    INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size, id_hi, id_lo, hashes)
                    VALUES (k.id, p_ids_base[v_range] - 1, mirror_import.next_offset, v_created, v_max_ts, v_total, 0, 0, '{}');
                END IF;
                v_hashes := p_hashes[p_ids_at[v_range] + 1 : p_ids_at[v_range + 1]];
                next_offset := p_ids_base[v_range] + cardinality(v_hashes);
                INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size, id_hi, id_lo, hashes, ttls)
                VALUES (k.id, mirror_import.next_offset - 1, p_ids_base[v_range], v_created, v_max_ts, v_total, 0, 1, v_hashes,
                        NULLIF(p_ttls[p_ids_at[v_range] + 1 : p_ids_at[v_range + 1]], '{}'));
                IF k.dedup_queue_wide THEN
                    v_indexed := v_indexed || v_range;
                    v_queues := v_queues || k.queue_id;
                    v_times := v_times || v_created;
                END IF;
            END IF;
            v_range := v_range + 1;
        END LOOP;
        IF status = c_stored THEN
            IF p_next[k.i] > next_offset THEN
                INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size, id_hi, id_lo, hashes)
                VALUES (k.id, p_next[k.i] - 1, mirror_import.next_offset, v_created, v_max_ts, v_total, 0, 0, '{}');
                next_offset := p_next[k.i];
            END IF;
            IF p_start[k.i] > log_start THEN
                log_start := p_start[k.i];
                PERFORM removal_record(k.id, log_start, 'expired', p_counted => false);
                UPDATE log_partitions p SET start_offset = log_start WHERE p.id = k.id;
            END IF;
            IF p_source_epoch[k.i] NOT IN (-1, k.source_epoch) THEN
                source_epoch := p_source_epoch[k.i];
                INSERT INTO mirror_partitions (partition_id, source_epoch) VALUES (k.id, mirror_import.source_epoch)
                ON CONFLICT (partition_id) DO UPDATE SET source_epoch = EXCLUDED.source_epoch;
            END IF;
        END IF;
        RETURN NEXT;
    END LOOP;
    IF v_indexed IS NOT NULL THEN
        INSERT INTO dedup_index (queue_id, hash, partition_id, record_offset, stored_at)
        SELECT DISTINCT ON (r.queue, h.hash) r.queue, h.hash, p_partition[p_ids_item[r.n]], p_ids_base[r.n] + h.i - 1, r.at
          FROM unnest(v_indexed, v_queues, v_times) r(n, queue, at)
         CROSS JOIN LATERAL unnest(p_hashes[p_ids_at[r.n] + 1 : p_ids_at[r.n + 1]]) WITH ORDINALITY h(hash, i)
         WHERE h.hash <> '00000000-0000-0000-0000-000000000000'
         ORDER BY r.queue, h.hash, r.n DESC, h.i DESC
            ON CONFLICT (queue_id, hash) DO UPDATE
           SET partition_id = EXCLUDED.partition_id, record_offset = EXCLUDED.record_offset, stored_at = EXCLUDED.stored_at;
    END IF;
END
$$;
