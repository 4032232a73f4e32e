package store_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"queenmq/store/storetest"
)

// ratedQueue is the queue "q" with a maxRate, on a clock that the test advances.
type ratedQueue struct{ consumer }

func newRatedQueue(t *testing.T, starts int, period time.Duration) ratedQueue {
	q := ratedQueue{newConsumer(t)}
	partitions(t, q.db, "q", 1)
	q.exec(`UPDATE queues SET max_rate = $1, max_rate_seconds = $2, created_at = now() - interval '1 day'`, starts, int(period.Seconds()))
	return q
}

// take lets time pass, and then starts up to n jobs. It returns their number.
func (q ratedQueue) take(after time.Duration, n int) int {
	storetest.NewClock(q.t, q.db).Advance(after)
	return query[int](q.t, q.pool, storetest.SQL(`
		SELECT a.jobs[1] FROM queues q, rates_allow(q, 'g', true, '{1}', ARRAY[$1::integer]) a(jobs), rates_count(q, 'g', '{1}', a.jobs)`), n)
}

// The period is so long that the real time of the calls does not matter.
func TestNoPeriodHasMoreStartsThanTheRate(t *testing.T) {
	t.Parallel()
	const period, steps = 1000 * time.Hour, 150
	for _, limit := range []int{1, 10, 37, 1000} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			t.Parallel()
			q, r := newRatedQueue(t, limit, period), rand.New(rand.NewPCG(uint64(limit), 0))
			var now time.Duration
			var starts []time.Duration
			take := func(after time.Duration) {
				now += after
				for range q.take(after, 1<<30) {
					starts = append(starts, now)
				}
			}
			for range steps { // a backlog, which a broker tries at least every 2 % of a period
				take(period/100 + time.Duration(r.Int64N(int64(period/100))))
			}
			if least := int(0.9 * float64(limit) * float64(now) / float64(period)); len(starts) < least {
				t.Errorf("%d jobs started in %.2f periods, want at least %d", len(starts), float64(now)/float64(period), least)
			}
			take(5 * period)
			for range steps {
				take(time.Duration(r.Int64N(int64(period / 50))))
			}
			for i := limit; i < len(starts); i++ {
				if span := starts[i] - starts[i-limit]; span < period*1049/1000 {
					t.Fatalf("%d jobs started within %.3f periods, which leaves less than 5 %% for their delivery", limit+1, float64(span)/float64(period))
				}
			}
		})
	}
}

func TestRateAssumesThatAFailoverHasLostStarts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		timelines   int // how many later the server is
		ago, period time.Duration
		newQueue    bool
		want        int
	}{
		"failover":            {1, 0, time.Hour, false, 0},
		"an interval later":   {1, 12 * time.Second, 10 * time.Second, false, 1},
		"a minute later":      {1, 62 * time.Second, time.Hour, false, 1},
		"restart":             {0, 0, time.Hour, false, 1},
		"queue created since": {1, 0, time.Hour, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newRatedQueue(t, 1, c.period)
			q.exec(`SELECT epoch_advance(system_identifier, timeline + $1, now(), 0) FROM cluster`, c.timelines)
			storetest.NewClock(t, q.db).Advance(c.ago)
			q.exec(`UPDATE queues SET created_at = now() WHERE $1`, c.newQueue)
			if got := q.take(0, 5); got != c.want {
				t.Errorf("%d jobs started, want %d", got, c.want)
			}
		})
	}
}

func TestRatesAreDeletedWithTheirPartitionsAndQueues(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 2)
	c.exec(`UPDATE queues SET max_rate = 9, max_rate_seconds = 1, partition_rate = 9, partition_rate_seconds = 86400, delete_idle_partitions_seconds = 900, fixed = false`)
	c.exec(`INSERT INTO subscriptions SELECT id, 'g', '-infinity' FROM queues`)
	c.exec(`SELECT rates_count(q, 'g', $1, '{1,1}') FROM queues q`, p)
	c.exec(`INSERT INTO cursors (partition_id, group_name, next_offset, committed_at, kafka) VALUES ($1, 'g', 0, now(), false)`, p[0])
	if !query[bool](t, c.pool, storetest.SQL(`SELECT idle_at > now() + interval '1 day' FROM partition_idle($1, 0)`), p[0]) {
		t.Error("the partition may be deleted within the period of its rate")
	}
	rows := func() int { return query[int](t, c.pool, `SELECT count(*) FROM start_rates`) }
	c.exec(`SELECT partitions_remove($1)`, p[:1])
	if n := rows(); n != 2 {
		t.Errorf("%d rows are left of 3 after a partition was deleted", n)
	}
	c.exec(`UPDATE queues SET deleted_at = now()`)
	for !query[bool](t, c.pool, storetest.SQL(`SELECT done FROM deleted_sweep(1, 1000, 0, 0)`)) {
	}
	if n := rows(); n != 0 {
		t.Errorf("%d rows are left after the queue was deleted", n)
	}
}
