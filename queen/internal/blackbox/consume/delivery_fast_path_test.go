//go:build long

package consume_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// carrier is a worker whose pops carry the acks of its previous batch.
type carrier struct {
	t       *testing.T
	e       *enginetest.Broker
	request queentype.PopRequest
	last    queentype.Popped
}

func newCarrier(t *testing.T, e *enginetest.Broker, group string, ordered bool) *carrier {
	return &carrier{t: t, e: e, request: queentype.PopRequest{Queue: "q", Group: group, Ordered: &ordered}}
}

// try returns the offsets and delivery counts of the next batch, as "3x1", and all errors.
func (c *carrier) try(ctx context.Context, status queentype.AckStatus) (string, error) {
	r := c.request
	r.Acks = &queentype.PopAcks{}
	for _, m := range c.last.Messages {
		r.Acks.Acks = append(r.Acks.Acks, queentype.Ack{TransactionID: m.TransactionID, PartitionID: c.last.PartitionID, LeaseID: c.last.LeaseID, Group: r.Group, Status: status})
	}
	got, err := c.e.Pop(ctx, r)
	for i := range r.Acks.Acks {
		err = errors.Join(err, r.Acks.Results[i].Err)
	}
	var words []string
	c.last = append(got, queentype.Popped{})[0]
	for _, m := range c.last.Messages {
		words = append(words, fmt.Sprintf("%dx%d", m.Offset, m.DeliveryCount))
	}
	return strings.Join(words, " "), err
}

func (c *carrier) next(status queentype.AckStatus, want string) {
	c.t.Helper()
	if got, err := c.try(c.t.Context(), status); err != nil || got != want {
		c.t.Fatalf("popped [%s], %v; want [%s]", got, err, want)
	}
}

func forBothKinds(t *testing.T, test func(t *testing.T, ordered bool)) {
	t.Parallel()
	for name, ordered := range map[string]bool{"ordered": true, "unordered": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, ordered)
		})
	}
}

// An ack that needs a second call is not stored if the first call's connection is cut and no new one opens
// within the lease. The batch then returns, and would need two calls again.
func TestAckAfterAnExpiredLeaseTakesOneCall(t *testing.T) {
	t.Parallel()
	const batches = 10
	link, db := enginetest.OpenThroughProxy(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	for i := range batches {
		request := queentype.PopRequest{Queue: "q", Partition: fmt.Sprint(i), Batch: 4}
		enginetest.PushTo(t, e, "q", request.Partition, 4)
		enginetest.ExpireLease(t, e, enginetest.PopBatch(t, e, request))
		p := enginetest.PopBatch(t, e, request)
		if len(p.Messages) != 4 || p.Messages[0].ExpiredLeases != 1 {
			t.Fatalf("popped %+v, want 4 messages after an expired lease", p)
		}
		since := enginetest.Query[time.Time](t, db, `SELECT clock_timestamp()`)
		acker := []*enginetest.Broker{e, other}[i%2]
		if i%3 == 0 && acker == e {
			link.Lose(string(p.LeaseID[:]))
		}
		enginetest.AckAll(t, acker, p, queentype.AckCompleted)
		if n := enginetest.Query[int](t, db, `SELECT count(*) FROM calls WHERE called_at > $1`, since); n != 1 {
			t.Errorf("the ack of batch %d took %d calls", i, n)
		}
	}
	if link.Count() != 2 {
		t.Errorf("%d responses were lost, want 2", link.Count())
	}
}

func TestAPopAndItsAcksShareOneCommit(t *testing.T) {
	forBothKinds(t, func(t *testing.T, ordered bool) {
		e := enginetest.Open(t, storetest.Isolated(t))
		enginetest.RetryAtOnce(t, e, "q")
		enginetest.PushTo(t, e, "q", "a", 9)
		c := newCarrier(t, e, "g", ordered)
		c.request.Batch = 2
		c.next("", "0x1 1x1")
		since := enginetest.Query[time.Time](t, e.DB, `SELECT clock_timestamp()`)
		c.next(queentype.AckCompleted, "2x1 3x1")
		const sameCommit = `SELECT bool_and(c.xmin = l.xmin) FROM calls c, leases l WHERE c.called_at > $1 AND l.id = $2`
		if !enginetest.Query[bool](t, e.DB, sameCommit, since, c.last.LeaseID) {
			t.Error("the acks and the lease have separate commits")
		}
		c.next(queentype.AckRetry, "2x2 3x2")
		c.next(queentype.AckFailed, "2x3 3x3")
		c.next(queentype.AckCompleted, "4x1 5x1")
		c.request.Batch = 9
		c.next(queentype.AckCompleted, "6x1 7x1 8x1")
		c.next(queentype.AckCompleted, "")
		if depth := enginetest.DepthOf(t, e, "q", option("g")); depth != " a=0" {
			t.Errorf("depth %s at the end", depth)
		}
	})
}

func TestAPopCommitsItsAcksBeforeItWaits(t *testing.T) {
	forBothKinds(t, func(t *testing.T, ordered bool) {
		e := enginetest.Open(t, storetest.Isolated(t))
		enginetest.PushTo(t, e, "q", "a", 1)
		c := newCarrier(t, e, "g", ordered)
		c.next("", "0x1")
		c.request.Wait = time.Hour
		var wg sync.WaitGroup
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		defer wg.Wait()
		wg.Go(func() {
			if got, err := c.try(ctx, queentype.AckCompleted); err != nil || got != "1x1" {
				t.Errorf("popped [%s], %v", got, err)
			}
		})
		const committed = `SELECT COALESCE((SELECT next_offset FROM cursors), (SELECT start_offset FROM share_progress))`
		poll.Within(time.Minute).Until(t, "the ack is committed", func() bool { return enginetest.Query[int](t, e.DB, committed) == 1 })
		enginetest.PushTo(t, e, "q", "a", 1)
	})
}

func TestAPopOutlivesItsRefusedAcksAndAcksOutliveTheirPop(t *testing.T) {
	forBothKinds(t, func(t *testing.T, ordered bool) {
		e := enginetest.Open(t, storetest.Isolated(t))
		enginetest.PushTo(t, e, "q", "a", 3)
		c := newCarrier(t, e, "g", ordered)
		c.next("", "0x1")
		stale := c.last
		enginetest.AckAll(t, e, stale, queentype.AckDead)
		if got, err := c.try(t.Context(), queentype.AckCompleted); got != "1x1" || !errors.Is(err, queentype.ErrLeaseLost) {
			t.Fatalf("popped [%s], %v; want the next message and a lost lease", got, err)
		}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		if got, err := c.try(canceled, queentype.AckCompleted); got != "" || !errors.Is(err, context.Canceled) {
			t.Fatalf("a canceled pop got [%s], %v", got, err)
		}
		c.next("", "2x1")
	})
}

func TestAPopWithAcksSurvivesALostOrLateCall(t *testing.T) {
	forBothKinds(t, func(t *testing.T, ordered bool) {
		const group = "group whose calls are lost"
		proxy, db := enginetest.OpenThroughProxy(t)
		e := enginetest.Open(t, db)
		enginetest.PushTo(t, e, "q", "a", 9)
		c := newCarrier(t, e, group, ordered)
		c.next("", "0x1")
		lease := func() string { // as the fast path sends it
			if ordered {
				return string(c.last.LeaseID[:])
			}
			return c.last.LeaseID.String()
		}
		proxy.Lose(lease())
		c.next(queentype.AckCompleted, "1x1")
		deliver := proxy.Delay(t, lease())
		c.next(queentype.AckCompleted, "2x1")
		enginetest.AckAll(t, e, c.last, queentype.AckCompleted)
		deliver() // must not lease the next message to nobody
		c.last = queentype.Popped{}
		c.next("", "3x1")
		if proxy.Count() != 2 {
			t.Errorf("%d calls were intercepted, want 2", proxy.Count())
		}
	})
}

// The faulty worker retries for as long as the others run, so it often shares their calls.
func TestOneWorkersFaultDoesNotAffectThoseItSharesCommitsWith(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]string{
		"locked":  `SELECT FROM cursors WHERE group_name = 'faulty' FOR UPDATE`,
		"failing": `ALTER TABLE cursors ADD CHECK (group_name <> 'faulty') NOT VALID; COMMIT`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const messages = 100
			e := enginetest.Open(t, storetest.Isolated(t))
			enginetest.PushTo(t, e, "q", "a", messages)
			faulty := newCarrier(t, e, "faulty", true)
			faulty.next("", "0x1")
			tx, err := storetest.Pool(t, e.DB).Begin(t.Context())
			if err == nil {
				_, err = tx.Exec(t.Context(), fault)
			}
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			var others, retrying sync.WaitGroup
			retrying.Go(func() {
				for batch := faulty.last; ctx.Err() == nil; faulty.last = batch {
					_, _ = faulty.try(ctx, queentype.AckCompleted)
				}
			})
			for i := range 8 {
				others.Go(func() {
					c := newCarrier(t, e, fmt.Sprint("g", i), true)
					for offset := range messages {
						if got, err := c.try(t.Context(), queentype.AckCompleted); err != nil || got != fmt.Sprint(offset, "x1") {
							t.Errorf("worker %d popped [%s], %v; want offset %d", i, got, err, offset)
							return
						}
					}
				})
			}
			others.Wait()
			cancel()
			_ = tx.Rollback(t.Context())
			retrying.Wait()
			if enginetest.Query[bool](t, e.DB, `SELECT count(DISTINCT xmin::text) = count(*) FROM leases`) {
				t.Error("no two leases share a commit")
			}
		})
	}
}

func TestPopsOfOneMessageReadTheirSegmentOnce(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	if err := e.Push(t.Context(), slices.Repeat([]queentype.Message{enginetest.Msg("q", "a", "", "1")}, 5))[0].Err; err != nil {
		t.Fatal(err)
	}
	c := newCarrier(t, e, "g", true)
	c.next("", "0x1")
	c.next(queentype.AckCompleted, "1x1")
	enginetest.Query[int](t, e.DB, `UPDATE log_segments SET data = 'unreadable' RETURNING 1`)
	c.next(queentype.AckCompleted, "2x1")
	enginetest.Query[int](t, e.DB, `UPDATE log_segments SET size = size - 1 RETURNING 1`) // as compaction would
	if got, err := c.try(t.Context(), queentype.AckCompleted); !errors.Is(err, queentype.ErrCorruptBatch) {
		t.Errorf("popped [%s], %v; want the rewritten segment to be read", got, err)
	}
}
