//go:build long

package doctor

import "testing"

func TestWorkerCheckNamesTheOption(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	const fine = "no queue keeps jobs"
	want(t, checkWorkers, after(`
		INSERT INTO queues (name, fixed, delete_completed) VALUES ('jobs', true, true), ('kept', true, false);
		INSERT INTO log_partitions (queue_id, number, name) SELECT id, 0, '0' FROM queues`), statusOK, fine)
	f := after(`
		INSERT INTO subscriptions (queue_id, group_name) SELECT id, 'a' FROM queues;
		INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at) SELECT id, 'kafka', 0, true, now() FROM log_partitions`)
	want(t, checkWorkers, f, statusWarn, `queue "jobs" keeps finished jobs, because its workers are the default group, and only named groups ("a", "kafka") read it`)
	want(t, checkWorkers, f, statusWarn, "queen queue set jobs workerGroups=a,kafka")
	// A listed reader that starts before the workers must not be offered as one.
	want(t, checkWorkers, after(`UPDATE queues SET retention_groups = '{a}' WHERE name = 'jobs'`), statusWarn, "queen queue set jobs workerGroups=kafka")
	want(t, checkWorkers, after(`UPDATE queues SET retention_groups = '{a,kafka}' WHERE name = 'jobs'`), statusWarn, "queen queue set jobs workerGroups=GROUP")
	want(t, checkWorkers, after(`UPDATE queues SET worker_groups = '{a}', retention_groups = '{}' WHERE name = 'jobs'`), statusOK, fine)
	want(t, checkWorkers, after(`UPDATE queues SET worker_groups = '{}'; INSERT INTO subscriptions (queue_id, group_name) SELECT id, chr(1) FROM queues`), statusOK, fine)
}
