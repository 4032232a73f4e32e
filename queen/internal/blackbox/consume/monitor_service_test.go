//go:build long

package consume_test

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// samples maps "name label…" to a value. Labels are ordered by name.
type samples map[string]float64

// scrape opens another broker and returns its metrics, and the number with a topic label.
func scrape(t *testing.T, db *store.DB, limit int, prepare func(*enginetest.Broker)) (got samples, topicSeries int) {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	e := enginetest.Open(t, storetest.Open(t, db), func(c *queen.Config) { c.Registry, c.MetricSeriesMax = registry, limit })
	prepare(e)
	// Fill the caches, because a scrape would not wait for a slow machine.
	_, _ = e.Usage(t.Context())
	_, _ = e.DatabaseHealth(t.Context())
	return gather(t, registry)
}

// gather is scrape for the registry of a running broker.
func gather(t *testing.T, registry *prometheus.Registry) (got samples, topicSeries int) {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got = samples{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			key := f.GetName()
			for _, l := range m.GetLabel() {
				key += " " + l.GetValue()
				if l.GetName() == "topic" {
					topicSeries++
				}
			}
			got[key] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return got, topicSeries
}

func (s samples) want(t *testing.T, want samples) {
	t.Helper()
	for key, value := range want {
		if got, ok := s[key]; !ok || got != value {
			t.Errorf("%s is %v (present: %v), want %v", key, got, ok, value)
		}
	}
}

func TestMetricsDescribeTheCluster(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	enginetest.CreateTopic(t, e, "idle", 3)
	enginetest.CreateTopic(t, e, "orders", 2)
	batch := enginetest.KafkaBatch(t, 5)
	for _, partition := range []int32{0, 0, 1} {
		enginetest.AppendBatch(t, e, enginetest.At("orders", partition), enginetest.KafkaBatch(t, 5))
	}
	enginetest.DeadLetter(t, e, "jobs", "", 2)
	commit := func(group, topic string, offset int64) {
		t.Helper()
		if _, err := e.CommitOffsets(t.Context(), group, store.Fence{}, []queentype.Cursor{{Partition: enginetest.At(topic, 0), Offset: offset, Epoch: -1}}); err != nil {
			t.Fatal(err)
		}
	}
	commit("billing", "orders", 7)
	long := strings.Repeat("é", 200)
	for _, group := range []string{"__QUEUE_MODE__", long + "a", long + "b", "\"\n"} { // must not collide
		commit(group, "jobs", 2)
	}
	storetest.NewClock(t, db).Advance(time.Hour)
	enginetest.Query[int](t, db, `UPDATE log_partitions SET start_offset = 5 WHERE number = 0 AND queue_id = (SELECT id FROM queues WHERE name = 'orders') RETURNING 1`)
	nothing := func(*enginetest.Broker) {}

	got, all := scrape(t, db, 0, nothing)
	got.want(t, samples{
		"kafka_broker_info 127.0.0.1:9092 2":                         1,
		"kafka_topic_partitions orders":                              2,
		"kafka_topic_partition_oldest_offset 0 orders":               5,
		"kafka_topic_partition_current_offset 0 orders":              10,
		"kafka_topic_partition_current_offset 2 idle":                0,
		"kafka_consumergroup_current_offset billing 0 orders":        7,
		"kafka_consumergroup_current_offset billing 1 orders":        -1,
		"kafka_consumergroup_current_offset_sum billing orders":      7,
		"kafka_consumergroup_current_offset_sum __QUEUE_MODE__ jobs": 2,
		"kafka_consumergroup_lag billing 0 orders":                   3,
		"kafka_consumergroup_lag billing 1 orders":                   5,
		"kafka_consumergroup_lag __QUEUE_MODE__ 0 jobs":              0,
		"kafka_consumergroup_lag_sum billing orders":                 8,
		"queen_topic_messages_in_total orders":                       15,
		"queen_topic_bytes_in_total orders":                          float64(3 * len(batch)),
		"queen_topic_size_bytes orders":                              float64(2 * len(batch)),
		"queen_topic_oldest_unconsumed_seconds jobs":                 0,
		"queen_topic_dead_letters jobs":                              2,
		"queen_database_up":                                          1,
		"queen_pool_connections_max write":                           float64(db.Config().WriteConns),
	})
	for key, low := range (samples{
		"queen_topic_oldest_unconsumed_seconds orders": 3600, "queen_consumergroup_oldest_unconsumed_seconds billing orders": 3600,
		"queen_database_size_bytes": 1 << 20, "queen_database_connections": 2, "queen_metrics_refresh_timestamp_seconds": 1,
	}) {
		if got[key] < low {
			t.Errorf("%s is %v, want at least %v", key, got[key], low)
		}
	}

	t.Run("the limit keeps lag and dead letters", func(t *testing.T) {
		for _, limit := range []int{9, all - 1} {
			got, n := scrape(t, db, limit, nothing)
			const name = "queen_metrics_omitted_series "
			if omitted := int(got[name+"group"] + got[name+"topic"] + got[name+"partition"]); n > limit || n+omitted != all {
				t.Errorf("limit %d: %d series and %d omitted, of %d", limit, n, omitted, all)
			}
			got.want(t, samples{
				"kafka_consumergroup_lag_sum billing orders": 8, "queen_topic_dead_letters jobs": 2,
				"queen_topics": 3, "queen_partitions": 6, "queen_dead_letters": 2,
			})
		}
	})
	t.Run("disabled", func(t *testing.T) {
		if _, n := scrape(t, db, -1, nothing); n != 0 {
			t.Errorf("%d topic series", n)
		}
	})
	t.Run("without the database", func(t *testing.T) {
		got, _ := scrape(t, db, 0, func(e *enginetest.Broker) { e.DB.Close() })
		got.want(t, samples{"queen_database_up": 0, "queen_metrics_refresh_timestamp_seconds": 0, "queen_stored_messages_total": 0})
	})
}

func TestMetricsShowFailingJobsAndPausedGroups(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.Open(t, db)
	for queue, failures := range map[string]int{"once": 1, "twice": 2} {
		enginetest.RetryAtOnce(t, e, queue)
		enginetest.PushTo(t, e, queue, "p", 3)
		for range failures {
			enginetest.AckAll(t, e, enginetest.PopBatch(t, e, queentype.PopRequest{Queue: queue, Batch: 3}), queentype.AckFailed)
		}
	}
	if _, err := e.PauseGroup(t.Context(), "", "once", true); err != nil {
		t.Fatal(err)
	}
	got, series := scrape(t, db, 8, func(*enginetest.Broker) {})
	got.want(t, samples{
		"queen_consumergroup_paused __QUEUE_MODE__ once":            1,
		"queen_consumergroup_failing_jobs __QUEUE_MODE__ twice":     3,
		"queen_consumergroup_job_failures_max __QUEUE_MODE__ twice": 2,
	})
	if _, kept := got["queen_consumergroup_failing_jobs __QUEUE_MODE__ once"]; kept || series > 8 {
		t.Errorf("a limit of 8 left %d series: %v", series, got)
	}
}

func TestMetricsShowHeldAndExpiredJobs(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.OpenStoredLog(t, db)
	e.Must(enginetest.ErrorOf(e.Configure(t.Context(), "held", queentype.OptionsPatch{HoldFailed: new(true), RetryLimit: new(0)})))
	enginetest.PushTo(t, e.Broker, "held", "p", 3)
	for order, batch := range map[string]int{"partition": 3, "key": 2} {
		enginetest.AckAll(t, e.Broker, enginetest.PopBatch(t, e.Broker, queentype.PopRequest{Queue: "held", Group: order, Order: order, Batch: batch}), queentype.AckFailed)
	}
	got, _ := scrape(t, db, 0, func(*enginetest.Broker) {})
	got.want(t, samples{"queen_consumergroup_held_jobs partition held": 3, "queen_consumergroup_held_jobs key held": 2})

	q := topic{StoredLog: e, name: "held"}
	q.outliveRetention()
	q.Want(q.logStart(), 3)
	got, _ = scrape(t, db, 0, func(*enginetest.Broker) {})
	got.want(t, samples{"queen_consumergroup_expired_jobs key held": 1, "queen_topic_dead_letters held": 5})
}

func TestMetricsShowAnIdleGroupThatKeepsCompletedMessages(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	e := enginetest.OpenStoredLog(t, db)
	e.Must(enginetest.ErrorOf(e.Configure(t.Context(), "jobs", queentype.OptionsPatch{DeleteCompleted: new(true), WorkerGroups: &[]string{"workers"}})))
	enginetest.PopBatch(t, e.Broker, queentype.PopRequest{Queue: "jobs", Group: "forgotten"})
	enginetest.PushTo(t, e.Broker, "jobs", "p", 3)
	enginetest.PopBatch(t, e.Broker, queentype.PopRequest{Queue: "jobs", Group: "workers", Batch: 3, AutoAck: true})
	storetest.NewClock(t, db).Advance(time.Hour)
	got, _ := scrape(t, db, 0, func(*enginetest.Broker) {})
	got.want(t, samples{"queen_consumergroup_idle_kept_messages forgotten jobs": 3})
}
