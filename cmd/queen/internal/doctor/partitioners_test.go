//go:build long

package doctor

import "testing"

func TestPartitionerCheckShowsCurrentWarnings(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkPartitioners, after(`
		INSERT INTO queues (name, fixed, key_placement) VALUES ('t', true, jsonb_build_object('hashes', ARRAY['crc32'], 'pushed', true,
			'stray', jsonb_build_object('writer', 'Kafka client', 'against', 'crc32', 'at', extract(epoch FROM now())::bigint)))`), statusWarn, "queen queue set t keyHash=crc32")
	want(t, checkPartitioners, after(`UPDATE queues SET configs = '{"queen.key.hash": "crc32"}'`), statusOK, "no writers")
	want(t, checkPartitioners, after(`UPDATE queues SET configs = '{}', key_placement = jsonb_set(key_placement, '{stray,at}', '1')`), statusOK, "no writers")
	want(t, checkPartitioners, after(`UPDATE queues SET partitions = 2`), statusWarn, "queen queue set t dedupScope=queue")
	want(t, checkPartitioners, after(`UPDATE queues SET configs = '{"queen.dedup.scope": "partition"}'`), statusOK, "no writers")
}
