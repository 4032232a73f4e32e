package doctor

import "testing"

//tier:gate
func TestWorkerCheckNamesTheOption(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkWorkers, after(`
		INSERT INTO queues (name, fixed, unordered, delete_completed) VALUES ('jobs', false, true, true), ('plain', false, false, true), ('kept', false, true, false);
		INSERT INTO subscriptions (queue_id, group_name) SELECT id, 'a' FROM queues;
		INSERT INTO subscriptions (queue_id, group_name) SELECT id, 'b' FROM queues WHERE name <> 'jobs'`), statusOK, "no job queue has to guess")
	want(t, checkWorkers, after(`
		INSERT INTO kafka_subscriptions (queue_id, group_name, last_partition) SELECT id, 'kafka', 0 FROM queues;
		UPDATE queues SET retention_groups = '{kafka}' WHERE name = 'jobs'`), statusOK, "no job queue has to guess")
	want(t, checkWorkers, after(`INSERT INTO subscriptions (queue_id, group_name) SELECT id, chr(1) FROM queues`), statusWarn,
		`job queue "jobs" has no workerGroups, so Queen has to guess which groups run its jobs ("__QUEUE_MODE__", "a")`)
	want(t, checkWorkers, after(`UPDATE queues SET worker_groups = '{a}' WHERE name = 'jobs'`), statusOK, "no job queue has to guess")
}
