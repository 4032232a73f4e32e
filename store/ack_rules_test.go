package store_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// ruleJob is the only job of a queue, as one group sees it.
type ruleJob struct {
	consumer
	store.ShareKey
	kind store.GroupKind
}

// inBothKinds leases the job to a new ordered and a new unordered group, lets end finish the delivery, and checks the job's state.
func (c consumer) inBothKinds(want string, end func(j ruleJob, lease uuid.UUID)) {
	c.t.Helper()
	for _, kind := range []store.GroupKind{store.GroupOrdered, store.GroupUnordered} {
		j := ruleJob{c, store.ShareKey{Partition: query[int64](c.t, c.pool, `SELECT id FROM log_partitions`), Group: uuid.NewString()}, kind}
		c.exec(`INSERT INTO subscriptions SELECT id, $1, '-infinity', $2 FROM queues`, j.Group, kind)
		end(j, j.lease())
		got := query[string](c.t, c.pool, `SELECT concat_ws(' ', state, failures, last_error, round(extract(epoch FROM until - now()) / 3600) || 'h')
			FROM job_state($1, $2, 0)`, j.Partition, j.Group)
		if got != want {
			c.t.Errorf("in an %s group, the job is %q, want %q", kind, got, want)
		}
	}
}

func (j ruleJob) lease() uuid.UUID {
	j.t.Helper()
	if j.kind == store.GroupOrdered {
		_, _, lease := j.claimAll(store.ClaimRequest{Group: j.Group, Partitions: []int64{j.Partition}, Batch: 1, LeaseFor: time.Hour})
		return lease
	}
	lease, zero := store.NewUnorderedLease(), []int64{0}
	_, err := j.db.ApplyShare(j.t.Context(), uuid.New(), &store.ShareCall{
		ShareKey: j.ShareKey, Kind: j.kind, Epoch: j.db.Incarnation().Epoch,
		Proposal: store.ShareProposal{Firsts: zero, Lasts: zero, Producers: []int64{store.ShareCommitted}, BatchEnds: zero, BatchTotals: zero},
		Wants: []store.ShareWant{{
			Member: lease.String(), Records: 1, First: true, LockMs: time.Hour.Milliseconds(), LocksMax: 1, DeadLetter: true,
			DeliveriesMax: query[int](j.t, j.pool, `SELECT max_deliveries FROM queues`),
		}},
	})
	if err != nil {
		j.t.Fatal(err)
	}
	return lease
}

// sending returns a step that acknowledges the job several times in one request. The n-th ack has the error "en".
func sending(delaysMs []*int64, outcomes ...store.Outcome) func(ruleJob, uuid.UUID) {
	return func(j ruleJob, lease uuid.UUID) {
		ack := store.CursorAck{Group: j.Group, Partition: j.Partition, Lease: lease, Outcomes: outcomes, DelaysMs: delaysMs, FromConsumer: true}
		for i := range outcomes {
			ack.Offsets, ack.Reasons = append(ack.Offsets, 0), append(ack.Reasons, fmt.Sprint("e", i+1))
		}
		if err := j.acked(ack).Err; err != nil {
			j.t.Fatal(err)
		}
	}
}

func newRuleQueue(t *testing.T) consumer {
	c := newConsumer(t)
	fill(t, c.pool, partitions(t, c.db, "q", 1)[0], stored{records: 1, size: 1})
	return c
}

func TestOnlyOneAckOfAMessageCounts(t *testing.T) {
	t.Parallel()
	c := newRuleQueue(t)
	c.exec(`UPDATE queues SET retry_limit = 5, retry_delay_ms = 0, retry_backoff = 0`)
	delays := []*int64{new(3 * time.Hour.Milliseconds()), new(time.Hour.Milliseconds()), new(2 * time.Hour.Milliseconds())}
	c.inBothKinds("dead 0 e3", sending(nil, store.Failed, store.Completed, store.Dead))
	c.inBothKinds("finished", sending(nil, store.Failed, store.Completed))
	c.inBothKinds("retrying 1 e1", sending(nil, store.Failed, store.Failed))
	c.inBothKinds("retrying 1 e3 2h", sending(delays, store.GivenBack, store.Failed, store.Failed))
	c.inBothKinds("retrying 0 1h", sending(delays, store.Postponed, store.GivenBack, store.Postponed))
}

func TestAnAckWithoutAKnownOutcomeLosesNothing(t *testing.T) {
	t.Parallel()
	c := newRuleQueue(t)
	c.inBothKinds("retrying 0", sending(nil, 99))
	c.inBothKinds("retrying 0", func(j ruleJob, lease uuid.UUID) {
		j.acked(store.CursorAck{Group: j.Group, Partition: j.Partition, Lease: lease, Offsets: []int64{0}, Outcomes: []store.Outcome{}})
	})
}

// Each replaced rule contradicts the queue's options, so a copy of the rule elsewhere would show.
func TestARuleForFailedJobsIsChangedInOnePlace(t *testing.T) {
	t.Parallel()
	c := newRuleQueue(t)
	replace := func(function, result string) {
		c.exec(query[string](t, c.pool, `SELECT format('CREATE OR REPLACE FUNCTION %s(%s) RETURNS %s LANGUAGE sql STABLE RETURN %L::%3$s',
			f, pg_get_function_arguments(f), pg_get_function_result(f), $2::text) FROM to_regproc($1) f`, store.InstalledName(function), result))
	}
	fail := sending(nil, store.Failed)
	exhaust := func(j ruleJob, _ uuid.UUID) {
		storetest.NewClock(t, c.db).Advance(time.Hour)
		j.lease()
		if _, _, err := c.db.SweepShare(t.Context(), j.ShareKey); err != nil {
			t.Fatal(err)
		}
	}

	c.exec(`UPDATE queues SET max_deliveries = 1, hold_failed = true`)
	c.inBothKinds("held 0 its lease expired", exhaust) // with the real rules

	c.exec(`UPDATE queues SET retry_limit = 0, max_deliveries = 0, hold_failed = false`)
	replace("keeps_dead_letters", "false")
	c.inBothKinds("finished", fail)
	replace("ack_verdict", "redeliver")
	replace("retry_delay", "7200000")
	replace("letter_reason", "replaced")
	c.inBothKinds("retrying 1 e1 2h", fail)
	for _, v := range []struct{ verdict, failed, exhausted string }{
		{"hold", "held 1 e1", "held 0 its lease expired"},
		{"dead_letter", "dead 1 replaced", "dead 0 replaced"},
		{"skip", "finished", "finished"},
	} {
		replace("ack_verdict", v.verdict)
		c.exec(`UPDATE queues SET retry_limit = 5, max_deliveries = 0, hold_failed = $1`, v.verdict != "hold")
		c.inBothKinds(v.failed, fail)
		c.exec(`UPDATE queues SET max_deliveries = 1`)
		c.inBothKinds(v.exhausted, exhaust)
	}
}

func TestADeadLetterKeepsItsNumberOfDeliveries(t *testing.T) {
	t.Parallel()
	c := newRuleQueue(t)
	// thirdDelivery returns the job twice, which counts no failure, and then lets end finish it.
	thirdDelivery := func(end func(ruleJob, uuid.UUID)) func(ruleJob, uuid.UUID) {
		return func(j ruleJob, lease uuid.UUID) {
			for range 2 {
				sending(nil, store.GivenBack)(j, lease)
				lease = j.lease()
			}
			end(j, lease)
			got := query[string](t, c.pool, `SELECT concat_ws(' ', deliveries, letter > 0) FROM job_state($1, $2, 0)`, j.Partition, j.Group)
			if got != "3 t" {
				t.Errorf("in an %s group, the deliveries and the presence of a letter are %q, want 3 t", j.kind, got)
			}
		}
	}
	const misleading = "not completed after 99 deliveries"
	c.exec(`UPDATE queues SET retry_limit = 0, max_deliveries = 0`)
	c.inBothKinds("dead 1 e1", thirdDelivery(sending(nil, store.Failed)))
	c.inBothKinds("dead 0 "+misleading, thirdDelivery(func(j ruleJob, lease uuid.UUID) {
		j.acked(store.CursorAck{
			Group: j.Group, Partition: j.Partition, Lease: lease, FromConsumer: true,
			Offsets: []int64{0}, Outcomes: []store.Outcome{store.Dead}, Reasons: []string{misleading},
		})
	}))
	c.exec(`UPDATE queues SET hold_failed = true`)
	c.inBothKinds("dead 1 held until its retention ended; last error: e1", thirdDelivery(func(j ruleJob, lease uuid.UUID) {
		sending(nil, store.Failed)(j, lease)
		c.exec(`SELECT holds_expire(id, $1, 1) FROM queues`, j.Partition)
	}))

	c.exec(`UPDATE dead_letters SET deliveries = NULL`) // as 0.8.0 stores them
	if n := query[int](t, c.pool, `SELECT count(j.deliveries) FROM dead_letters l, job_state(l.partition_id, l.group_name, 0) j`); n != 0 {
		t.Errorf("%d letters without a stored count report one", n)
	}
}
