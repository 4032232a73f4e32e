package doctor

import "testing"

//tier:gate
func TestPartitionerCheckShowsCurrentWarnings(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkPartitioners, after(`
		INSERT INTO queues (name, fixed, dedup_source) VALUES ('t', true, 'key');
		INSERT INTO key_samples SELECT id, 1, '', '[{"problem":"CRC32", "fix":"murmur2_random", "until":"infinity"}]' FROM queues`), statusWarn, "murmur2_random")
	want(t, checkPartitioners, after(`UPDATE queues SET dedup_queue_wide = true`), statusOK, "no sampled writers")
	want(t, checkPartitioners, after(`
		UPDATE queues SET dedup_queue_wide = false;
		UPDATE key_samples SET warnings = jsonb_set(warnings, '{0,until}', to_jsonb(now()))`), statusOK, "no sampled writers")
	want(t, checkPartitioners, after(`UPDATE queues SET partitions = 2`), statusWarn, "queen queue set t dedupScope=queue")
	want(t, checkPartitioners, after(`UPDATE queues SET configs = '{"queen.dedup.scope": "partition"}'`), statusOK, "no sampled writers")
}
