//go:build long

package consume_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/budget"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/forward"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// forwardingPair is a broker that forwards, with its router, and the preferred one.
type forwardingPair struct {
	*forward.Router
	front, preferred *enginetest.Broker
	links            *enginetest.Links
	frontMetrics     *prometheus.Registry
}

func openForwardingPair(t *testing.T) (p forwardingPair) {
	t.Parallel()
	db := storetest.Isolated(t)
	p.preferred = enginetest.Open(t, db, enginetest.Forwarding)
	p.frontMetrics = prometheus.NewRegistry()
	p.front = enginetest.Open(t, storetest.Open(t, db), enginetest.Forwarding, func(c *queen.Config) { c.Registry = p.frontMetrics })
	p.links, p.Router = enginetest.Link(t, p.preferred, p.front), p.front.Router
	return p
}

// waitingPop starts a pop that carries an ack if acks is set, and returns once it waits at the preferred broker.
func (p forwardingPair) waitingPop(ctx context.Context, t *testing.T, acks *queentype.PopAcks) (result func() ([]queentype.Popped, error)) {
	enginetest.PushOne(t, p.preferred, "q", "first")
	first := enginetest.PopBatch(t, p.preferred, queentype.PopRequest{Queue: "q"})
	if acks != nil {
		acks.Acks = []queentype.Ack{{TransactionID: []byte("first"), PartitionID: first.PartitionID, LeaseID: first.LeaseID, Status: queentype.AckCompleted}}
	} else {
		enginetest.AckAll(t, p.preferred, first, queentype.AckCompleted)
	}
	var got []queentype.Popped
	done := make(chan error, 1)
	poll.Until(t, "the first broker is preferred", func() bool { return p.Target("q") == 1 })
	go func() {
		var err error
		got, err = p.Pop(ctx, queentype.PopRequest{Queue: "q", Wait: time.Hour, Acks: acks})
		done <- err
	}()
	poll.Until(t, "the pop waits at the preferred broker", func() bool { return p.preferred.ReadySet.Waiting("q", "") })
	return func() ([]queentype.Popped, error) { err := <-done; return got, err }
}

func TestAForwardedPushGetsTheOptionsThatItsBrokerHasJustSet(t *testing.T) {
	p := openForwardingPair(t)
	msgs := []queentype.Message{{Queue: "q", Value: make([]byte, 5000)}}
	for _, limit := range []int{10_000, 2000, 10_000} {
		if _, err := p.front.Configure(t.Context(), "q", queentype.OptionsPatch{MaxMessageBytes: &limit}); err != nil {
			t.Fatal(err)
		}
		got := p.Push(t.Context(), msgs)[0]
		if errors.Is(got.Err, queentype.ErrTooLarge) != (limit < 5000) {
			t.Errorf("with a limit of %d bytes: %v", limit, got.Err)
		}
	}
}

func TestAWaitingPopLeavesAPreferredBrokerThatStops(t *testing.T) {
	p, acks := openForwardingPair(t), &queentype.PopAcks{}
	result := p.waitingPop(t.Context(), t, acks)
	if err := p.preferred.Router.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	enginetest.PushOne(t, p.front, "q", "second")
	got, err := result()
	if err != nil || len(got) != 1 || !cluster.HasMark(got[0].LeaseID, 2) || len(acks.Results) != 1 || acks.Results[0].Err != nil {
		t.Errorf("got %v and %v, with the acks %v", got, err, acks.Results)
	}
}

func TestAForwardedPopRespondsWhenItsOwnBrokerStops(t *testing.T) {
	p := openForwardingPair(t)
	result := p.waitingPop(t.Context(), t, nil)
	p.front.Interrupt()
	if got, err := result(); err != nil || len(got) != 0 {
		t.Errorf("got %v and %v", got, err)
	}
}

func TestAForwardedPopEndsWithItsClient(t *testing.T) {
	p, revoked := openForwardingPair(t), errors.New("revoked")
	ctx, cancel := context.WithCancelCause(t.Context())
	result := p.waitingPop(ctx, t, nil)
	cancel(revoked)
	if _, err := result(); !errors.Is(err, revoked) || p.preferred.ReadySet.Waiting("q", "") {
		t.Errorf("got %v, or the pop still waits", err)
	}
}

func TestALostPopWithAcksHasAnUnknownOutcome(t *testing.T) {
	p, acks := openForwardingPair(t), &queentype.PopAcks{}
	result := p.waitingPop(t.Context(), t, acks)
	p.links.Cut()
	if _, err := result(); !errors.Is(err, queentype.ErrOutcomeUnknown) || !errors.Is(acks.Results[0].Err, queentype.ErrOutcomeUnknown) {
		t.Errorf("got %v, with the acks %v", err, acks.Results)
	}
}

func TestALostPopWithoutAcksWaitsOn(t *testing.T) {
	p := openForwardingPair(t)
	result := p.waitingPop(t.Context(), t, nil)
	p.links.Cut()
	enginetest.PushOne(t, p.front, "q", "second")
	if got, err := result(); err != nil || len(got) != 1 {
		t.Errorf("got %v and %v", got, err)
	}
}

func TestALostPushIsNotRepeated(t *testing.T) {
	p := openForwardingPair(t)
	enginetest.PushOne(t, p.preferred, "q", "first")
	tx, err := storetest.Pool(t, p.front.DB).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), "SELECT FROM log_partitions FOR NO KEY UPDATE"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	done := make(chan queentype.Pushed, 1)
	poll.Until(t, "the first broker is preferred", func() bool { return p.Target("q") == 1 })
	go func() { done <- p.Push(ctx, []queentype.Message{{Queue: "q", Value: []byte("1")}})[0] }()
	poll.Until(t, "the push waits for the partition", func() bool {
		return enginetest.Query[bool](t, p.front.DB, "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE '%append_%')")
	})
	p.links.Cut()
	_ = tx.Rollback(t.Context())
	if got := <-done; got.Status != queentype.Failed || !errors.Is(got.Err, queentype.ErrOutcomeUnknown) {
		t.Errorf("got %+v", got)
	}
}

func TestALargeForwardedPopHoldsResponseMemoryAndCanBeUndone(t *testing.T) {
	p, value := openForwardingPair(t), bytes.Repeat([]byte("abc"), 200_000)
	p.Push(t.Context(), []queentype.Message{{Queue: "q", Value: value}})
	for range 2 {
		var room queentype.AnswerRoom
		got, err := p.Pop(t.Context(), queentype.PopRequest{Queue: "q", Room: &room, Wait: time.Minute})
		if err != nil || len(got) != 1 || !bytes.Equal(got[0].Messages[0].Value, value) || got[0].Messages[0].DeliveryCount != 1 {
			t.Fatalf("got %d batches and %v, want the first delivery", len(got), err)
		}
		if held := budget.Reserved(&room); held < len(value) || held > 3*len(value) {
			t.Errorf("the response holds %d bytes", held)
		}
		room.Release()
		p.Release(t.Context(), got[0].LeaseID)
	}
}

func TestQueuesAreSpreadWhileThePreferredBrokerIsBusy(t *testing.T) {
	p := openForwardingPair(t)
	preferred := func(want int) func() bool {
		return func() bool {
			brokers := map[int32]bool{}
			for i := range 20 {
				queue := fmt.Sprint("q", i)
				shown := *cluster.Preferred(p.front.Cluster(), queue)
				if p.Target(queue) != shown || p.preferred.Router.Target(queue) != shown {
					return false
				}
				brokers[shown] = true
			}
			return len(brokers) == want
		}
	}
	poll.Until(t, "all queues prefer one broker", preferred(1))
	p.links.Busy.Store(true)
	poll.Until(t, "both brokers agree on spread queues", preferred(2))
}

func TestALostReplyCostsNoDelivery(t *testing.T) {
	p := openForwardingPair(t)
	for i := range 8 {
		queue, limit := fmt.Sprint("q", i), 1+i&1
		pop := queentype.PopRequest{Queue: queue, Ordered: new(i&2 > 0), AutoAck: i&4 > 0, Wait: 20 * time.Second}
		if _, err := p.front.Configure(t.Context(), queue, queentype.OptionsPatch{MaxDeliveries: &limit}); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"delivered at once", "lost at first"} {
			enginetest.PushOne(t, p.preferred, queue, id)
			poll.Until(t, "the first broker is preferred", func() bool { return p.Target(queue) == 1 })
			p.links.LoseReplyWith.Store(new("lost at first"))
			got, err := p.Pop(t.Context(), pop)
			if err != nil || len(got) != 1 || string(got[0].Messages[0].TransactionID) != id || got[0].Messages[0].DeliveryCount != 1 {
				t.Fatalf("%s: got %+v and %v, want the first delivery of %q", queue, got, err, id)
			}
			if limit == 1 && !pop.AutoAck { // it was counted, so it does not come back
				enginetest.ExpireLease(t, p.preferred, got[0])
				if again, err := p.front.Pop(t.Context(), queentype.PopRequest{Queue: queue}); len(again) > 0 || err != nil {
					t.Fatalf("%s: after the last delivery, got %+v and %v", queue, again, err)
				}
			} else if !pop.AutoAck {
				enginetest.AckAll(t, p.preferred, got[0], queentype.AckCompleted)
			}
		}
		if p.links.LoseReplyWith.Load() != nil {
			t.Fatal("no reply was lost")
		}
	}
}

// An undo could come after another broker has dead-lettered the message, so it is sent, and the ack is retried.
func TestAutoAckSendsACountedLastAttemptWhoseAckFails(t *testing.T) {
	p := openForwardingPair(t)
	pool := storetest.Pool(t, p.front.DB)
	exec := func(sql string) {
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	exec(`CREATE TABLE refused (name text);
		CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF EXISTS (SELECT FROM refused WHERE name = NEW.group_name) THEN RAISE 'no completion'; END IF;
			RETURN NEW;
		END $$;
		CREATE TRIGGER refuse BEFORE UPDATE ON cursors FOR EACH ROW WHEN (NEW.next_offset > OLD.next_offset) EXECUTE FUNCTION refuse();
		CREATE TRIGGER refuse BEFORE UPDATE ON share_progress FOR EACH ROW WHEN (NEW.start_offset > OLD.start_offset) EXECUTE FUNCTION refuse()`)
	for i := range 4 {
		name, pop := fmt.Sprint("q", i), p.Pop
		if i&2 > 0 {
			pop = p.preferred.Pop
		}
		if _, err := p.front.Configure(t.Context(), name, queentype.OptionsPatch{MaxDeliveries: new(1)}); err != nil {
			t.Fatal(err)
		}
		enginetest.PushOne(t, p.preferred, name, "only")
		poll.Until(t, "the first broker is preferred", func() bool { return p.Target(name) == 1 })
		exec(`INSERT INTO refused VALUES ('` + name + `')`)
		got, err := pop(t.Context(), queentype.PopRequest{Queue: name, Group: name, Ordered: new(i&1 > 0), AutoAck: true, Wait: 20 * time.Second})
		if err != nil || len(got) != 1 {
			t.Errorf("%s: got %+v and %v, want the message", name, got, err)
			continue
		}
		completed := func() bool {
			return enginetest.Query[bool](t, p.front.DB, `SELECT done = 1 FROM (SELECT group_name, next_offset FROM cursors
				UNION ALL SELECT group_name, start_offset FROM share_progress) g (name, done) WHERE name = '`+name+`'`)
		}
		if completed() {
			t.Fatalf("%s: the ack did not fail", name)
		}
		exec(`DELETE FROM refused`)
		poll.Until(t, "the ack is stored", completed)
		if letters, _, err := p.front.DeadLetters(t.Context(), queentype.DeadQuery{Queue: name}); err != nil || len(letters) > 0 {
			t.Errorf("%s: got the dead letters %+v and %v", name, letters, err)
		}
	}
}

func TestAPopOfAFrozenBrokerCommitsNothingFinal(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for i := range 4 {
		queue := fmt.Sprint("q", i)
		if _, err := e.Configure(t.Context(), queue, queentype.OptionsPatch{MaxDeliveries: new(1)}); err != nil {
			t.Fatal(err)
		}
		enginetest.PushOne(t, e, queue, "only")
		pop := queentype.PopRequest{Queue: queue, Ordered: new(i&1 > 0), AutoAck: i&2 > 0, Wait: 20 * time.Second}
		origin := delivery.Origin{Leases: &delivery.LeaseIDs{Ordered: uuid.New(), Unordered: store.NewUnorderedLease()}}
		got, rest, err := e.Delivery.PopFrom(t.Context(), t.Context(), pop, origin)
		if err != nil || len(got) != 1 {
			t.Fatal(got, err)
		}
		got[0].LeaseID = rest.Lease
		enginetest.ExpireLease(t, e, got[0])
		again, err := e.Pop(t.Context(), pop)
		if err != nil || len(again) != 1 {
			t.Fatalf("%s: the unsent message did not come back: %v", queue, err)
		}
	}
}

func TestAPopForNewMessagesKeepsItsStartWhenItMoves(t *testing.T) {
	t.Parallel()
	e, arrived := enginetest.Open(t, storetest.Isolated(t)), time.Now().Add(-time.Minute)
	enginetest.PushOne(t, e, "q", "meanwhile")
	got, _, err := e.Delivery.PopFrom(t.Context(), t.Context(), queentype.PopRequest{Queue: "q", Group: "g", FromEnd: true}, delivery.Origin{Age: time.Since(arrived)})
	if err != nil || len(got) != 1 {
		t.Errorf("got %v and %v", got, err)
	}
}

func TestABrokerWithoutResponseMemoryDisturbsNoOther(t *testing.T) {
	p := openForwardingPair(t)
	var slowReaders queentype.AnswerRoom
	defer slowReaders.Release()
	result := p.waitingPop(t.Context(), t, nil)
	p.front.ResponseBudget.Adjust(&slowReaders, 0, 1<<40)
	p.preferred.Push(t.Context(), []queentype.Message{{Queue: "q", Value: make([]byte, 600_000)}})
	poll.Until(t, "the waiting pop has got the message", func() bool {
		got, _ := gather(t, p.frontMetrics)
		return got["queen_http_forwarded_total"] > 0
	})
	released := enginetest.PopBatch(t, p.preferred, queentype.PopRequest{Queue: "q", Wait: time.Minute})
	if len(released.Messages) != 1 || released.Messages[0].DeliveryCount != 1 {
		t.Fatal("the unsent delivery was not undone")
	}
	enginetest.AckAll(t, p.preferred, released, queentype.AckCompleted)
	slowReaders.Release()
	p.front.Interrupt()
	if got, _ := result(); len(got) > 0 {
		t.Error("the message was delivered twice")
	}

	p.preferred.ResponseBudget.Adjust(&slowReaders, 0, 1<<40)
	enginetest.PushOne(t, p.front, "r", "next")
	if got, err := p.Pop(t.Context(), queentype.PopRequest{Queue: "r"}); err != nil || len(got) != 1 {
		t.Errorf("got %v and %v", got, err)
	}
}

func TestAForwardedPopMarksALastAttemptAndCarriesAResult(t *testing.T) {
	p, ctx := openForwardingPair(t), t.Context()
	l := enginetest.StoredLog{T: t, Broker: p.front}
	l.Must(enginetest.ErrorOf(p.front.Configure(ctx, "q", queentype.OptionsPatch{RetryLimit: new(1), RetryDelayMs: new(int64(0))})))
	enginetest.PushOne(t, p.preferred, "q", "a")
	poll.Until(t, "the first broker is preferred", func() bool { return p.Target("q") == 1 })
	first, err := p.Pop(ctx, queentype.PopRequest{Queue: "q", Wait: time.Minute})
	l.Must(err)
	second, err := p.Pop(ctx, queentype.PopRequest{Queue: "q", Wait: time.Minute, Acks: &queentype.PopAcks{Acks: []queentype.Ack{*ackOf(first[0], 'a', queentype.AckFailed)}}})
	l.Must(err, p.Ack(ctx, []queentype.Ack{resultAck(second[0], 'a', "7")})[0].Err)
	job, err := p.front.Job(ctx, queentype.JobRef{Queue: "q", ID: []byte("a")})
	l.Want([]any{first[0].Messages[0].LastAttempt, second[0].Messages[0].LastAttempt, string(job.Result), err}, "[false true 7 <nil>]")
}
