//go:build long

package doctor

import (
	"slices"
	"testing"

	"queenmq/store"
)

func TestIdleGroupCheckNamesTheGroupAndTheFix(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	f := after(`
		INSERT INTO queues (name, fixed, partitions) VALUES ('jobs', true, 1);
		INSERT INTO log_partitions (queue_id, number, name) SELECT id, 0, '0' FROM queues;
		WITH p AS (SELECT id, now() - interval '90 minutes' AS at FROM log_partitions),
		     a AS (INSERT INTO log_txns SELECT id, 0, 0, at, 0, 0, 0, '{}' FROM p),
		     b AS (INSERT INTO log_segments SELECT id, 0, 0, at, 0, 1, 1, 10, 'header', 'data' FROM p)
		INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
		SELECT id, name, next, false, at FROM p, (VALUES ('workers', 1), (chr(1), 0)) g(name, next)`)
	want(t, checkIdleGroups, f, statusOK, "no idle group")

	f = after(`UPDATE queues SET delete_completed = true`)
	want(t, checkIdleGroups, f, statusWarn, `the workers of queue "jobs" are the default group, which has not read it for 1h3`)
	want(t, checkIdleGroups, f, statusWarn, "queen queue set jobs workerGroups=GROUP")

	f.db.IdleGroups = store.IdleGroups{Groups: slices.Repeat(f.db.IdleGroups.Groups, idleGroupsShown+2), Unchecked: 3}
	want(t, checkIdleGroups, f, statusWarn, "further idle groups: 2")
	want(t, checkIdleGroups, f, statusSkip, "limits of this check: 3")

	f = after(`UPDATE cursors SET next_offset = 1 - next_offset`)
	want(t, checkIdleGroups, f, statusWarn, `group "workers" has not read queue "jobs" for 1h3`)
	want(t, checkIdleGroups, f, statusWarn, "queen group delete workers --queue jobs --yes")
}
