//go:build long

package doctor

import "testing"

func TestJobCheckNamesHeldAndExpiredJobs(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkJobs, after(`
		INSERT INTO queues (name, fixed, partitions) VALUES ('jobs', true, 1);
		INSERT INTO log_partitions (queue_id, number, name) SELECT id, 0, '0' FROM queues;
		INSERT INTO expired_jobs SELECT now() - interval '2 hours', id, 'mailers', 7 FROM queues`), statusOK, "no job is held")
	f := after(`
		INSERT INTO share_retries (partition_id, group_name, record_offset, deliveries, held) SELECT id, chr(1), generate_series(0, 2), 1, true FROM log_partitions;
		UPDATE expired_jobs SET minute = now()`)
	want(t, checkJobs, f, statusWarn, `held jobs of group "__QUEUE_MODE__" in queue "jobs": 3`)
	want(t, checkJobs, f, statusWarn, `group "mailers" in queue "jobs" that retention has deleted in the last hour: 7`)
}
