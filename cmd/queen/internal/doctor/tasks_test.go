//go:build long

package doctor

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/compat/testkit/inprocess"
	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// taskMetric returns the value of a task's counter or gauge.
func taskMetric(t *testing.T, registry *prometheus.Registry, name, task string) float64 {
	t.Helper()
	families, err := registry.Gather()
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && m.GetLabel()[0].GetValue() == task {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	t.Fatalf("task %s has no %s: %v", task, name, err)
	return 0
}

// untilFailing runs sql, and then waits until exactly the named tasks are reported.
func untilFailing(t *testing.T, db *store.DB, sql string, names ...string) *facts {
	t.Helper()
	_, err := storetest.Pool(t, db).Exec(t.Context(), sql)
	if err != nil {
		t.Fatal(err)
	}
	f := &facts{}
	poll.Until(t, fmt.Sprint("the failing tasks ", names), func() bool {
		f.db, err = store.Diagnose(t.Context(), db.Config())
		if err != nil || f.db.SchemaErr != nil || f.db.FailingTasksErr != nil {
			t.Fatalf("%v, %+v", err, f.db)
		}
		return slices.EqualFunc(f.db.FailingTasks, names, func(task store.FailingTask, name string) bool { return task.Name == name })
	})
	return f
}

func TestFailingTasksShowUntilTheyRecover(t *testing.T) {
	t.Parallel()
	const failures, lastSuccess = "queen_task_failures_total", "queen_task_last_success_timestamp_seconds"
	db, registry := storetest.Isolated(t), prometheus.NewRegistry()
	untilFailing(t, db, `
		CREATE TABLE broken AS SELECT unnest('{UPDATE,DELETE}'::text[]) AS op;
		CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
		$$BEGIN IF TG_OP IN (SELECT op FROM broken) THEN RAISE 'out of order'; END IF; RETURN NULL; END$$;
		CREATE TRIGGER refuse AFTER INSERT OR UPDATE OR DELETE ON log_segments FOR EACH ROW EXECUTE FUNCTION refuse()`)
	e := inprocess.Engine(t, queen.Config{DB: db, Registry: registry, MergeAfter: -1, RetentionEvery: 50 * time.Millisecond, CompactEvery: 50 * time.Millisecond},
		"retention", "compaction", "outbox", "timers", "task_report")
	compacted := queentype.TopicOptions()
	compacted.CleanupDelete, compacted.CleanupCompact, compacted.Configs = false, true, map[string]string{"segment.bytes": "14"}
	compacted.DirtyRatioMin = 0
	for name, o := range map[string]queentype.QueueOptions{"compacted": compacted, "expired": queentype.TopicOptions()} {
		if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 1, Options: o}); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if err := e.Push(t.Context(), []queentype.Message{{Queue: name, Key: []byte("k"), Value: []byte("1")}})[0].Err; err != nil {
				t.Fatal(err)
			}
		}
	}
	names := []string{"compaction", "outbox", "retention", "timers"}
	f := untilFailing(t, db, `INSERT INTO broken VALUES ('INSERT'); UPDATE queues SET retention_bytes = 0 WHERE name = 'expired';
		SELECT push('q', '1'), schedule('q', 'k', '1', now())`, names...)
	before := map[string]float64{}
	for i, name := range names {
		one := &facts{db: &store.Diagnosis{Brokers: f.db.Brokers, FailingTasks: f.db.FailingTasks[i : i+1]}}
		want(t, checkTasks, one, statusWarn, fmt.Sprintf("task %s of broker %d has not succeeded for", name, f.db.Brokers[0].ID))
		want(t, checkTasks, one, statusWarn, "out of order")
		if n := taskMetric(t, registry, failures, name); n < 3 {
			t.Errorf("%s has %v failures", name, n)
		}
		before[name] = taskMetric(t, registry, lastSuccess, name)
	}
	want(t, checkTasks, untilFailing(t, db, `DELETE FROM broken`), statusOK, "no broker reports")
	for _, name := range names {
		if taskMetric(t, registry, lastSuccess, name) == before[name] {
			t.Errorf("%s has no new success", name)
		}
	}
}

func TestTaskReportsEndWithTheirBroker(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	const report = `DELETE FROM brokers; DELETE FROM broker_endpoints;
		INSERT INTO brokers VALUES (1, gen_random_uuid(), '', 0, '', '', '{}');
		INSERT INTO broker_endpoints (id, instance, listeners, peer_key, http_needs_login, forwarding, failing_tasks, tasks_reported_at)
		SELECT id, instance, '{}', '', false, '', '[{"Name": "merge", "For": 7200000000000}]', now() FROM brokers;`
	for change, live := range map[string]bool{
		``: true,
		`UPDATE brokers SET heartbeat_at = now() - interval '1 hour'`:               false,
		`UPDATE brokers SET instance = gen_random_uuid()`:                           false,
		`UPDATE broker_endpoints SET tasks_reported_at = now() - interval '1 hour'`: false,
	} {
		var d *store.Diagnosis
		pool := storetest.Pool(t, db)
		poll.Until(t, "the effect of "+change, func() bool { // a stall may outlast the heartbeat
			_, err := pool.Exec(t.Context(), report+change)
			if err == nil {
				d, err = store.Diagnose(t.Context(), db.Config())
			}
			if err != nil {
				t.Fatal(err)
			}
			return len(d.FailingTasks) > 0 == live
		})
		if live {
			want(t, checkTasks, &facts{db: d}, statusWarn, "task merge of broker 1 has not succeeded for 2h")
		}
	}
}
